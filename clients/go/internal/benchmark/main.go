// Benchmark compares the driver with lib/pq. ./bench go builds it, and starts the clusters.
package main

import (
	"fmt"
	"log"
	"os"
	"runtime"
	"sort"
	"strconv"
	"time"
)

func main() {
	if len(os.Args) != 6 {
		log.Fatal("expected two URLs, the seconds per round, the rounds and the warm-up; --baseline isn't supported")
	}
	seconds, rounds := must(strconv.ParseFloat(os.Args[3], 64)), must(strconv.Atoi(os.Args[4]))
	warmUp := must(strconv.ParseFloat(os.Args[5], 64)) / float64(len(workloads))
	databases := [2]*database{open("graft", os.Args[1]), open("postgres", os.Args[2])}

	// Graft's nodes need the longer warm-up for their JIT compiler.
	for _, w := range workloads {
		measure(databases[0], w, warmUp)
		measure(databases[1], w, warmUp/6)
	}

	// Every other round runs backward, so that no system always follows the background work of the same other one.
	rates := make([][]float64, 2*len(workloads))
	for round := 0; round < rounds; round++ {
		for run := range rates {
			if round%2 == 1 {
				run = len(rates) - 1 - run
			}
			rates[run] = append(rates[run], measure(databases[run%2], workloads[run/2], seconds))
		}
	}
	for _, d := range databases {
		d.verify()
	}

	fmt.Println("| workload | Graft per second | PostgreSQL per second | ratio |\n| --- | ---: | ---: | ---: |")
	for i, w := range workloads {
		ours, theirs := median(rates[2*i]), median(rates[2*i+1])
		fmt.Printf("| %s | %.0f | %.0f | %.2f × |\n", w.title, ours, theirs, ours/theirs)
	}
	fmt.Printf("\nOne client in %s. Medians of %d alternating rounds of %g s.\n", runtime.Version(), rounds, seconds)
}

// measure returns the operations per second.
func measure(d *database, w workload, seconds float64) float64 {
	done, start := 0, time.Now()
	for done == 0 || time.Since(start).Seconds() < seconds {
		done += w.run(d)
	}
	return float64(done) / time.Since(start).Seconds()
}

func median(values []float64) float64 {
	sort.Float64s(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
