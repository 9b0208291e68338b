// A kafka-go Reader that prints each record as "PARTITION OFFSET VALUE". Any error ends it with status 1, as in most programs
// that use this client. It stops on SIGTERM.
//
// usage: kafkago BROKER TOPIC group GROUP (fetches, works for a moment, and commits, record by record)
// or: kafkago BROKER TOPIC from OFFSET MAX_BYTES (reads partition 0 without a group)
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/segmentio/kafka-go"
)

// The time between a fetch and its commit: a rebalance that ends within it can move the record's partition.
const workTime = 50 * time.Millisecond

func check(step string, err error) {
	if err != nil {
		log.Fatalf("%s: %v", step, err)
	}
}

func number(text string) int {
	value, err := strconv.Atoi(text)
	check("arguments", err)
	return value
}

func main() {
	config := kafka.ReaderConfig{
		Brokers: strings.Split(os.Args[1], ","), Topic: os.Args[2], MaxWait: 250 * time.Millisecond,
		ErrorLogger: kafka.LoggerFunc(log.Printf),
	}
	inGroup := os.Args[3] == "group"
	if inGroup {
		config.GroupID = os.Args[4]
		config.HeartbeatInterval = 200 * time.Millisecond
		config.Logger = kafka.LoggerFunc(func(format string, values ...any) {
			if strings.HasPrefix(format, "Joined group") {
				log.Printf(format, values...)
			}
		})
	} else {
		config.MinBytes, config.MaxBytes = 1, number(os.Args[5])
	}
	reader := kafka.NewReader(config)
	if !inGroup {
		check("seek", reader.SetOffset(int64(number(os.Args[4]))))
	}
	stop, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	for {
		record, err := reader.FetchMessage(stop)
		if stop.Err() != nil {
			break
		}
		check("fetch", err)
		fmt.Printf("%d %d %s\n", record.Partition, record.Offset, record.Value)
		if inGroup {
			time.Sleep(workTime)
			check("commit", reader.CommitMessages(context.Background(), record))
		}
	}
	check("close", reader.Close())
}
