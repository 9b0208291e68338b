// franz-go as a worker of a queue. queues_test.py describes its output, and how it treats each value. It leaves when stdin has input.
//
// usage: franz_queue BROKER GROUP TOPIC
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func work(client *kgo.Client, record *kgo.Record) kgo.AckStatus {
	count := int(record.DeliveryCount())
	fmt.Printf("%d %d %d %s\n", record.Partition, record.Offset, count, record.Value)
	words := strings.Split(string(record.Value), "-")
	number, _ := strconv.Atoi(words[1])
	switch {
	case words[0] == "hang" && count == 1:
		time.Sleep(time.Hour)
	case words[0] == "slow":
		for end := time.Now().Add(time.Duration(number) * time.Second); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
			record.Ack(kgo.AckRenew)
			client.FlushAcks(context.Background())
		}
	case words[0] == "throw":
		panic(string(record.Value))
	case words[0] == "reject":
		return kgo.AckReject
	case words[0] == "fail" && count <= number:
		return kgo.AckRelease
	}
	return kgo.AckAccept
}

func reportRefusals(_ *kgo.Client, results kgo.ShareAckResults) {
	if err := results.Error(); err != nil {
		fmt.Fprintln(os.Stderr, "not acknowledged:", err)
	}
}

func main() {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.ShareGroup(os.Args[2]), kgo.ConsumeTopics(os.Args[3]),
		kgo.ClientID("franz"), kgo.FetchMaxWait(500*time.Millisecond), kgo.ShareMaxRecords(20), kgo.ShareAckCallback(reportRefusals),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, nil)))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer client.Close()
	running, stop := context.WithCancel(context.Background())
	go func() {
		os.Stdin.Read(make([]byte, 1))
		stop()
	}()
	for running.Err() == nil {
		client.PollFetches(running).EachRecord(func(record *kgo.Record) { record.Ack(work(client, record)) })
		client.FlushAcks(context.Background())
	}
}
