// The serializers of confluent-kafka-go and the registry client of franz-go, for serializers_test.py.
//
//	serializers write FORMAT URL KAFKA TOPIC    one record, from JSON on stdin
//	serializers read FORMAT URL KAFKA TOPIC N   the first N records, as JSON lines
//	serializers franz URL
//
// FORMAT is avro, json, protobuf (an Order) or line (an Order.Line). With AUTO_REGISTER=false, Protobuf only looks its schema up.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"pessoa/serializers/shop"
)

type Customer struct {
	Name string `avro:"name" json:"name"`
}

type Order struct {
	ID       int64    `avro:"id" json:"id"`
	Customer Customer `avro:"customer" json:"customer"`
	Tags     []string `avro:"tags" json:"tags"`
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// Only Protobuf's generated code knows its references, so the other formats take the subject's newest version.
func serialize(format string, client schemaregistry.Client, topic string, text []byte) []byte {
	if format == "protobuf" || format == "line" {
		message := map[string]proto.Message{"protobuf": &shop.Order{}, "line": &shop.Order_Line{}}[format]
		check(protojson.Unmarshal(text, message))
		config := protobuf.NewSerializerConfig()
		config.AutoRegisterSchemas = os.Getenv("AUTO_REGISTER") != "false"
		return must(must(protobuf.NewSerializer(client, serde.ValueSerde, config)).Serialize(topic, message))
	}
	var order Order
	check(json.Unmarshal(text, &order))
	if format == "avro" {
		config := avrov2.NewSerializerConfig()
		config.AutoRegisterSchemas, config.UseLatestVersion = false, true
		return must(must(avrov2.NewSerializer(client, serde.ValueSerde, config)).Serialize(topic, &order))
	}
	config := jsonschema.NewSerializerConfig()
	config.AutoRegisterSchemas, config.UseLatestVersion, config.EnableValidation = false, true, true
	return must(must(jsonschema.NewSerializer(client, serde.ValueSerde, config)).Serialize(topic, &order))
}

func deserialize(format string, client schemaregistry.Client, topic string, data []byte) []byte {
	var order Order
	switch format {
	case "avro":
		check(must(avrov2.NewDeserializer(client, serde.ValueSerde, avrov2.NewDeserializerConfig())).DeserializeInto(topic, data, &order))
	case "json":
		config := jsonschema.NewDeserializerConfig()
		config.EnableValidation = true
		check(must(jsonschema.NewDeserializer(client, serde.ValueSerde, config)).DeserializeInto(topic, data, &order))
	default:
		reader := must(protobuf.NewDeserializer(client, serde.ValueSerde, protobuf.NewDeserializerConfig()))
		check(reader.ProtoRegistry.RegisterMessage((&shop.Order{}).ProtoReflect().Type()))
		check(reader.ProtoRegistry.RegisterMessage((&shop.Order_Line{}).ProtoReflect().Type()))
		return must(protojson.Marshal(must(reader.Deserialize(topic, data)).(proto.Message)))
	}
	return must(json.Marshal(order))
}

func main() {
	if os.Args[1] == "franz" {
		useFranz(os.Args[2])
		return
	}
	format, broker, topic := os.Args[2], os.Args[4], os.Args[5]
	client := must(schemaregistry.NewClient(schemaregistry.NewConfig(os.Args[3])))
	if os.Args[1] == "write" {
		producer := must(kafka.NewProducer(&kafka.ConfigMap{"bootstrap.servers": broker}))
		delivered := make(chan kafka.Event, 1)
		value := serialize(format, client, topic, must(io.ReadAll(os.Stdin)))
		check(producer.Produce(&kafka.Message{TopicPartition: kafka.TopicPartition{Topic: &topic}, Value: value}, delivered))
		check((<-delivered).(*kafka.Message).TopicPartition.Error)
		return
	}
	consumer := must(kafka.NewConsumer(&kafka.ConfigMap{"bootstrap.servers": broker, "group.id": "go"}))
	check(consumer.Assign([]kafka.TopicPartition{{Topic: &topic, Offset: kafka.OffsetBeginning}}))
	for range must(strconv.Atoi(os.Args[6])) {
		fmt.Printf("%s\n", deserialize(format, client, topic, must(consumer.ReadMessage(time.Minute)).Value))
	}
}
