package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/sr"
)

func show(name string, values ...any) { fmt.Println(append([]any{name + ":"}, values...)...) }

func errorCode(err error) int {
	var refusal *sr.ResponseError
	if !errors.As(err, &refusal) {
		panic(fmt.Sprint("no refusal: ", err))
	}
	return refusal.ErrorCode
}

// Prints one line for each answer.
func useFranz(url string) {
	ctx, client := context.Background(), must(sr.NewClient(sr.URLs(url)))
	order := func(fields string) sr.Schema {
		return sr.Schema{
			Schema:     `syntax = "proto3"; import "a/b.proto"; message Order { Customer customer = 1; ` + fields + ` }`,
			Type:       sr.TypeProtobuf,
			References: []sr.SchemaReference{{Name: "a/b.proto", Subject: "a/b.proto", Version: 1}},
		}
	}
	show("types", len(must(client.SupportedTypes(ctx))))
	customer := must(client.CreateSchema(ctx, "a/b.proto", sr.Schema{Schema: `syntax = "proto3"; message Customer {}`, Type: sr.TypeProtobuf}))
	for _, fields := range []string{"", "int32 id = 2;", "int32 id = 2; // again\n"} {
		created := must(client.CreateSchema(ctx, "orders", order(fields)))
		show("created", created.ID, created.Version)
	}
	show("avro", must(client.CreateSchema(ctx, "keys", sr.Schema{Schema: `"string"`})).Type)
	show("json", must(client.CreateSchema(ctx, "notes", sr.Schema{Schema: `{"type":"object"}`, Type: sr.TypeJSON})).Type)
	show("subjects", must(client.Subjects(ctx)))
	show("all", len(must(client.AllSchemas(ctx))), len(must(client.Schemas(ctx, "orders"))))
	show("by id", must(client.SchemaByID(ctx, 2)).References, must(client.SubjectsByID(ctx, 2)), must(client.SchemaVersionsByID(ctx, 3)))
	show("texts", must(client.SchemaTextByID(ctx, 2)) == order("").Schema, must(client.SchemaTextByVersion(ctx, "orders", 1)) == order("").Schema)
	show("found", must(client.LookupSchema(ctx, "orders", order(""))).Version, must(client.SchemaByVersion(ctx, "orders", -1)).Version)
	show("referenced by", len(must(client.SchemaReferences(ctx, customer.Subject, 1))))
	show("still referenced", errorCode(client.DeleteSchema(ctx, customer.Subject, 1, sr.SoftDelete)))

	verdict := must(client.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), "orders", -1, order("string id = 2;")))
	_, err := client.CreateSchema(ctx, "orders", order("string id = 2;"))
	show("incompatible", verdict.Is, len(verdict.Messages) > 0, errorCode(err))
	check(client.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFull}, "orders")[0].Err)
	show("levels", client.Compatibility(ctx)[0].Level, client.Compatibility(ctx, "orders")[0].Level)
	check(client.ResetCompatibility(ctx, "orders")[0].Err)
	check(client.SetMode(ctx, sr.ModeReadOnly, "orders")[0].Err)
	show("modes", client.Mode(ctx)[0].Mode, client.Mode(ctx, "orders")[0].Mode)
	check(client.ResetMode(ctx, "orders")[0].Err)

	show("deleted", must(client.DeleteSubject(ctx, "orders", sr.SoftDelete)), must(client.Subjects(sr.WithParams(ctx, sr.ShowDeleted))))
	must(client.DeleteSubject(ctx, "orders", sr.HardDelete))
	_, err = client.SubjectVersions(ctx, "orders")
	show("gone", errorCode(err))
}
