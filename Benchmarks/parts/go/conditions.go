// The clients of Benchmarks/conditions. They count failed calls, and go on.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	callsPerSecond       = 200
	warmUp               = 500 * time.Millisecond
	callTimeout          = 10 * time.Second
	writersPerConnection = 64
	fillBytes            = 100_000
	fillClients          = 8
)

var (
	duration   = flag.Duration("duration", 0, "length of the measurement, after the warm-up")
	smallValue = strings.Repeat("v", 100)
	failures   atomic.Int64
)

type call func(limited context.Context, number int) error

// succeeds makes a call with a timeout. It logs the first failure, and counts all.
func (do call) succeeds(number int) bool {
	limited, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := do(limited, number)
	if err != nil && failures.Add(1) == 1 {
		log.Printf("first failed call: %v", err)
	}
	return err == nil
}

func atRandomTimes(do call) result { return atRate(callsPerSecond, do) }

// atRate starts calls as a Poisson process, whatever their responses. A client that waits would hide stalls.
func atRate(perSecond float64, do call) (times result) {
	var running sync.WaitGroup
	var recording sync.Mutex
	begin := time.Now().Add(warmUp)
	for number, due := 0, -warmUp; due < *duration; number++ {
		time.Sleep(time.Until(begin.Add(due)))
		running.Add(1)
		go func(number int, due time.Duration, start time.Time) {
			defer running.Done()
			// A quick refusal must not improve the percentiles.
			took := callTimeout.Seconds() * 1e3
			if do.succeeds(number) {
				took = since(start)
			}
			recording.Lock()
			defer recording.Unlock()
			if due >= 0 {
				times.Each = append(times.Each, took)
				times.Starts = append(times.Starts, due.Seconds()*1e3)
			}
		}(number, due, time.Now())
		due += time.Duration(rand.ExpFloat64() / perSecond * float64(time.Second))
	}
	running.Wait()
	return times
}

func numbered(number int) string { return fmt.Sprintf("w/%d/config", number) }

func putThrough(client *clientv3.Client) call {
	return func(limited context.Context, number int) error {
		_, err := client.Put(limited, numbered(number), smallValue)
		return err
	}
}

// puts reports the end of its warm-up, so that a fault can begin under load.
func puts(nodes []string) result {
	put := putThrough(connect(nodes...))
	time.AfterFunc(warmUp, func() { fmt.Println("warm") })
	return atRandomTimes(put)
}

// gets measures linearizable reads at one node, beside puts at the others.
func gets(node string, others []string) result {
	client := connect(node)
	must(client.Put(ctx, "setting", smallValue))
	if len(others) > 0 {
		put, done := putThrough(connect(others...)), make(chan result)
		go func() { done <- atRandomTimes(put) }()
		defer func() { <-done }()
	}
	return atRandomTimes(func(limited context.Context, _ int) error {
		response, err := client.Get(limited, "setting")
		if err == nil && len(response.Kvs) != 1 {
			return fmt.Errorf("a get finds %d keys", len(response.Kvs))
		}
		return err
	})
}

// events measures from the start of a put at another node until a watch at this node has it.
func events(node string, others []string) result {
	var awaited sync.Map
	responses := openWatch(connect(node), "w/")
	go func() {
		for response := range responses {
			for _, event := range response.Events {
				if arrived, isAwaited := awaited.LoadAndDelete(string(event.Kv.Key)); isAwaited {
					close(arrived.(chan struct{}))
				}
			}
		}
	}()
	put := putThrough(connect(others...))
	return atRandomTimes(func(limited context.Context, number int) error {
		arrived := make(chan struct{})
		awaited.Store(numbered(number), arrived)
		go put.succeeds(number)
		select {
		case <-arrived:
			return nil
		case <-limited.Done():
			return fmt.Errorf("no event for %s", numbered(number))
		}
	})
}

// saturate has `count` writers, each of which waits for its response.
func saturate(node string) result {
	var connections []call
	for len(connections)*writersPerConnection < *count {
		connections = append(connections, putThrough(connect(node)))
	}
	var answered atomic.Int64
	// The windows of TCP need some round trips to open.
	begin := time.Now().Add(2 * warmUp)
	share(*count, func(_, writer int) {
		for time.Since(begin) < *duration {
			isAnswered := connections[writer/writersPerConnection].succeeds(writer)
			if passed := time.Since(begin); isAnswered && passed >= 0 && passed < *duration {
				answered.Add(1)
			}
		}
	})
	return result{Rate: float64(answered.Load()) / duration.Seconds()}
}

// fill stores `count` values that cannot be compressed, and then the key "filled".
func fill(node string) result {
	client := connect(node)
	var put call = func(limited context.Context, number int) error {
		value := make([]byte, fillBytes)
		rand.New(rand.NewSource(int64(number))).Read(value)
		_, err := client.Put(limited, numbered(number), string(value))
		return err
	}
	total := share(fillClients, func(_, number int) {
		for !put.succeeds(number) {
			time.Sleep(attemptPause)
		}
	})
	must(client.Put(ctx, "filled", smallValue))
	return result{Total: total}
}
