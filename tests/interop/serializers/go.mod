module pessoa/serializers

go 1.24.3

require (
	github.com/confluentinc/confluent-kafka-go/v2 v2.14.1
	github.com/twmb/franz-go/pkg/sr v1.9.0
)
