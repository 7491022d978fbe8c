// The clients of the benchmarks, on etcd's library. Each command prints its times in milliseconds as JSON.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"math/rand"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.uber.org/zap"
)

const (
	attemptPause = 5 * time.Millisecond
	timeMax      = 5 * time.Minute
)

var (
	endpoints = flag.String("endpoints", "", "HOST:PORT of the nodes, with commas")
	count     = flag.Int("count", 0, "number of writers, or of values to store")
	leader    = flag.Int("leader", 0, "process id of the leader")
	ctx       = context.Background()
)

type result struct {
	Total float64   `json:"total"`
	Each  []float64 `json:"each,omitempty"`
	// The start of each call, from the end of the warm-up.
	Starts []float64 `json:"starts,omitempty"`
	// The gets beside the measured puts.
	Reads []float64 `json:"reads,omitempty"`
	// The large puts beside them.
	Large []float64 `json:"large,omitempty"`
	// Successful calls a second.
	Rate   float64 `json:"rate"`
	Failed int64   `json:"failed"`
}

func must[Value any](value Value, err error) Value {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func since(start time.Time) float64 { return time.Since(start).Seconds() * 1e3 }

// connect returns a client that has had a response from each of these nodes.
func connect(nodes ...string) *clientv3.Client {
	logging := zap.NewProductionConfig()
	logging.Level = zap.NewAtomicLevelAt(zap.FatalLevel)
	client := must(clientv3.New(clientv3.Config{Endpoints: nodes, LogConfig: &logging}))
	for i := 0; i < 3*len(nodes); i++ {
		must(client.Get(ctx, "absent"))
	}
	return client
}

// openWatch returns once the node has created the watch.
func openWatch(client *clientv3.Client, prefix string) clientv3.WatchChan {
	responses := client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	if response := <-responses; !response.Created {
		log.Fatalf("the watch is not created: %v", response.Err())
	}
	return responses
}

// share has the clients do `count` tasks, and returns the time for all.
func share(clients int, do func(client, task int)) float64 {
	var next atomic.Int64
	var running sync.WaitGroup
	start := time.Now()
	for client := 0; client < clients; client++ {
		running.Add(1)
		go func(client int) {
			defer running.Done()
			for task := int(next.Add(1)); task <= *count; task = int(next.Add(1)) {
				do(client, task-1)
			}
		}(client)
	}
	running.Wait()
	return since(start)
}

// failover sends the leader a signal, and measures until a follower acknowledges a write of a later term.
//
// A write that is passed on to the old leader may hang. So attempts do not wait for each other.
func failover(follower string, signal syscall.Signal) result {
	if *leader <= 1 {
		log.Fatal("-leader expects the process id of the leader")
	}
	client := connect(follower)
	term := must(client.Put(ctx, "failover", "before")).Header.RaftTerm
	// The signal must not come at a fixed time after a message of the leader.
	time.Sleep(time.Duration(100+rand.Intn(100)) * time.Millisecond)
	done := make(chan float64)
	start := time.Now()
	must(0, syscall.Kill(*leader, signal))
	for {
		go func() {
			if response, err := client.Put(ctx, "failover", "after"); err == nil && response.Header.RaftTerm > term {
				done <- since(start)
			}
		}()
		select {
		case total := <-done:
			return result{Total: total}
		case <-time.After(attemptPause):
		}
	}
}

func main() {
	flag.Parse()
	rand.Seed(time.Now().UnixNano())
	time.AfterFunc(timeMax, func() { log.Fatalf("no result after %v", timeMax) })
	nodes := strings.Split(*endpoints, ",")
	var times result
	switch command := flag.Arg(0); command {
	case "kill":
		times = failover(nodes[0], syscall.SIGKILL)
	case "stop":
		times = failover(nodes[0], syscall.SIGSTOP)
	case "puts":
		times = puts(nodes)
	case "gets":
		times = gets(nodes[0], nodes[1:])
	case "events":
		times = events(nodes[0], nodes[1:])
	case "saturate":
		times = saturate(nodes[0])
	case "flood":
		times = flood(nodes)
	case "fill":
		times = fill(nodes[0])
	default:
		log.Fatalf("unknown command %q", command)
	}
	times.Failed = failures.Load()
	must(0, json.NewEncoder(os.Stdout).Encode(times))
}
