// A client that floods one node with writes, and a quiet one at the same address.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	quietCallsPerSecond = 40
	// The flood needs this time to build up its backlog.
	floodLead     = 1500 * time.Millisecond
	largePutPause = 250 * time.Millisecond
)

var (
	valueBytes = flag.Int("bytes", 0, "size of the flood's values")
	usesHTTP1  = flag.Bool("http1", false, "flood over HTTP/1.1, with a connection for each writer")
	isSpread   = flag.Bool("spread", false, "flood over gRPC with a connection for each writer too")
	largeBytes = flag.Int("large", 0, "size of the values of a further client, which makes one put at a time")
)

// randomValue cannot be compressed.
func randomValue(bytes int) string {
	random := make([]byte, bytes)
	rand.Read(random)
	return string(random)
}

func floodPut(node string) call {
	value := randomValue(*valueBytes)
	if !*usesHTTP1 {
		clients := []*clientv3.Client{connect(node)}
		for *isSpread && len(clients) < *count {
			clients = append(clients, connect(node))
		}
		return func(limited context.Context, writer int) error {
			_, err := clients[writer%len(clients)].Put(limited, fmt.Sprint("flood/", writer), value)
			return err
		}
	}
	client := http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: *count}}
	return func(limited context.Context, writer int) error {
		url := fmt.Sprintf("http://%s/kv/flood/%d?redirect=no&timeout=%v", node, writer, callTimeout)
		response, err := client.Do(must(http.NewRequestWithContext(limited, "PUT", url, strings.NewReader(value))))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if _, err = io.Copy(io.Discard, response.Body); err == nil && response.StatusCode >= 300 {
			return fmt.Errorf("status %d", response.StatusCode)
		}
		return err
	}
}

// largePuts returns the time of each put from `begin` on. A failed one counts with its timeout.
func largePuts(client *clientv3.Client, begin time.Time) (times []float64) {
	value := randomValue(*largeBytes)
	var put call = func(limited context.Context, _ int) error {
		_, err := client.Put(limited, "large", value)
		return err
	}
	time.Sleep(time.Until(begin))
	for *largeBytes > 0 && time.Since(begin) < *duration {
		start, took := time.Now(), callTimeout.Seconds()*1e3
		if put.succeeds(0) {
			took = since(start)
		}
		times = append(times, took)
		time.Sleep(largePutPause)
	}
	return times
}

// flood has `count` writers at the first node, and measures quiet puts and gets at all nodes.
// Only the quiet calls count as failed: a store may refuse a flood.
func flood(nodes []string) result {
	quiet, largeClient, put := connect(nodes...), connect(nodes[0]), floodPut(nodes[0])
	var answered atomic.Int64
	begin := time.Now().Add(floodLead + warmUp)
	// The flood outlasts the last large put, whose wait would end with it.
	var large []float64
	var isOver atomic.Bool
	go func() {
		large = largePuts(largeClient, begin)
		time.Sleep(time.Until(begin.Add(*duration)))
		isOver.Store(true)
	}()
	go share(*count, func(_, writer int) {
		for !isOver.Load() {
			limited, cancel := context.WithTimeout(ctx, callTimeout)
			if put(limited, writer) != nil {
				time.Sleep(attemptPause)
			} else if passed := time.Since(begin); passed >= 0 && passed < *duration {
				answered.Add(1)
			}
			cancel()
		}
	})
	time.Sleep(floodLead)
	reads := make(chan result)
	go func() {
		reads <- atRate(quietCallsPerSecond, func(limited context.Context, _ int) error {
			_, err := quiet.Get(limited, "absent")
			return err
		})
	}()
	times := atRate(quietCallsPerSecond, putThrough(quiet))
	times.Reads = (<-reads).Each
	for !isOver.Load() {
		time.Sleep(attemptPause)
	}
	times.Large = large
	times.Rate = float64(answered.Load()) / duration.Seconds()
	return times
}
