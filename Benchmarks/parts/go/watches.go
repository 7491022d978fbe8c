// The clients of Benchmarks/reaction that hold many watches. They measure the CPU time of the nodes.
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	writers      = 16
	quietWrites  = 2000
	settlingTime = 300 * time.Millisecond
)

var pids = flag.String("pids", "", "process ids of the nodes, with commas")

// processorTime returns the milliseconds for which all threads of the nodes have run.
func processorTime() (total float64) {
	for _, pid := range strings.Split(*pids, ",") {
		for _, path := range must(filepath.Glob("/proc/" + pid + "/task/*/schedstat")) {
			var nanoseconds float64
			if text, err := os.ReadFile(path); err == nil {
				must(fmt.Sscan(string(text), &nanoseconds))
			}
			total += nanoseconds / 1e6
		}
	}
	return total
}

// cost returns the CPU time that the nodes spend on some work, and on what it leaves them to do.
func cost(work func()) float64 {
	time.Sleep(settlingTime)
	before := processorTime()
	work()
	time.Sleep(settlingTime)
	return processorTime() - before
}

// only has all watches share one client, and so one stream.
func only(client *clientv3.Client) func(int) *clientv3.Client {
	return func(int) *clientv3.Client { return client }
}

// watchAll opens `count` watches. The result waits until each has had this many events.
func watchAll(client func(int) *clientv3.Client, key func(int) string, events int) *sync.WaitGroup {
	var watching sync.WaitGroup
	for i := 0; i < *count; i++ {
		responses := openWatch(client(i), key(i))
		watching.Add(1)
		go func() {
			defer watching.Done()
			receive(responses, events)
		}()
	}
	return &watching
}

func numbered(number int) string { return fmt.Sprintf("w/%d/config", number) }

// spread creates watches of different keys, and writes each key once.
func spread(nodes []string) result {
	client := connect(nodes...)
	return result{Total: cost(func() {
		watching := watchAll(only(client), numbered, 1)
		share(writers, func(_, task int) { must(client.Put(ctx, numbered(task), "v")) })
		watching.Wait()
	})}
}

// fanOut writes one key `count` times, one write after the other, under as many watches.
func fanOut(nodes []string, hasOwnClients bool) result {
	client := connect(nodes...)
	watcher := only(client)
	if hasOwnClients {
		watcher = func(number int) *clientv3.Client { return connect(nodes[number%len(nodes)]) }
	}
	watching := watchAll(watcher, func(int) string { return "shared" }, *count)
	return result{Total: cost(func() {
		share(1, func(_, _ int) { must(client.Put(ctx, "shared", "v")) })
		watching.Wait()
	})}
}

// lockstep is fanOut with one client whose next write waits until all watches have the last one. So no store can
// save messages by delaying events.
func lockstep(nodes []string) result {
	client := connect(nodes...)
	var watches []clientv3.WatchChan
	for i := 0; i < *count; i++ {
		watches = append(watches, openWatch(client, "shared"))
	}
	return result{Total: cost(func() {
		for range watches {
			must(client.Put(ctx, "shared", "v"))
			for _, responses := range watches {
				receive(responses, 1)
			}
		}
	})}
}

// beside measures the same writes without any watch, and with watches of the keys between theirs.
func beside(nodes []string) result {
	client := connect(nodes...)
	write := func() {
		for i := 0; i < quietWrites; i++ {
			must(client.Put(ctx, fmt.Sprintf("w/%d/status", i**count/quietWrites), "v"))
		}
	}
	alone := cost(write)
	watchAll(only(client), numbered, 0)
	return result{Each: []float64{alone, cost(write)}}
}
