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
)

const (
	quietCallsPerSecond = 40
	// The flood needs this time to build up its backlog.
	floodLead = 1500 * time.Millisecond
)

var (
	valueBytes = flag.Int("bytes", 0, "size of the flood's values")
	usesHTTP1  = flag.Bool("http1", false, "flood over HTTP/1.1, with a connection for each writer")
)

// floodPut writes values that cannot be compressed.
func floodPut(node string) call {
	random := make([]byte, *valueBytes)
	rand.Read(random)
	value := string(random)
	if !*usesHTTP1 {
		client := connect(node)
		return func(limited context.Context, writer int) error {
			_, err := client.Put(limited, fmt.Sprint("flood/", writer), value)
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

// flood has `count` writers at the first node, and measures quiet puts and gets at all nodes.
// Only the quiet calls count as failed: a store may refuse a flood.
func flood(nodes []string) result {
	quiet, put := connect(nodes...), floodPut(nodes[0])
	var answered atomic.Int64
	begin := time.Now().Add(floodLead + warmUp)
	go share(*count, func(_, writer int) {
		for time.Since(begin) < *duration {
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
	time.Sleep(time.Until(begin.Add(*duration)))
	times.Rate = float64(answered.Load()) / duration.Seconds()
	return times
}
