module pessoa/serializers

go 1.27

require (
	github.com/confluentinc/confluent-kafka-go/v2 v2.16.1
	github.com/twmb/franz-go/pkg/sr v1.9.0
)
