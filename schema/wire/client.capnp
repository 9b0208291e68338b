@0xc1f0a6d3b2e94a57;
# The protocol between clients and nodes. Object capabilities: Bootstrap gives nothing but login; a Session
# hands out what the caller may do. The manual is docs/rpc.md.
#
# Rules of this contract: fields and methods are only added, at the end; no `-> stream` and replies below 8 MiB, so that
# every language's library can speak it; every result carries `error`, null when all went well; batches are opaque Data in
# Kafka's record batch format, never re-encoded. Times are milliseconds since 1970, durations say their unit.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("pessoa::wire");

struct Uuid { high @0 :UInt64; low @1 :UInt64; }     # the 16 bytes, big-endian; both zero: none

struct Error {
  name @0 :Text;        # stable: "not_leader" (docs/errors.md); unknown names are judged by their category
  kafka @1 :Int16;      # Kafka's number
  category @2 :Category;
  message @3 :Text;
  hint @4 :Text;
  enum Category { none @0; retriable @1; refresh @2; unknown @3; request @4; environment @5; fatal @6; }
}

interface Bootstrap {
  # With `sasl` credentials the answer has the server's `challenge`, and `next` until the login is complete. On a secured cluster a
  # connection logs in once.
  login @0 (hello :Hello) -> (session :Session, welcome :Welcome, error :Error, challenge :Data, next :Login);
}

# For one call.
interface Login {
  step @0 (message :Data) -> (session :Session, welcome :Welcome, error :Error, challenge :Data, next :Login);
}

struct Hello {
  protocol @0 :UInt16 = 1;       # the newest version the client knows; the answer names the one in use
  clientId @1 :Text;             # for logs and quotas; at most 249 bytes
  software @2 :Text;             # "pessoa-cpp 0.1.0"
  clusterId @3 :Uuid;            # when given: refuse the login if this node belongs to another cluster
  credentials :union {
    none @4 :Void;               # an open cluster, or a certificate
    token @5 :Text;              # a JSON Web Token, over TLS only
    password @8 :Password;       # over TLS only
    sasl @9 :Sasl;
  }
  followsLeaders @6 :Bool;       # goes to the node that leads a partition: another one answers not_leader instead of asking it
  relayed @7 :Bool;              # a node that speaks for its client: it is answered for this node alone
}

struct Password { user @0 :Text; password @1 :Text; }
struct Sasl { mechanism @0 :Text; message @1 :Data; } # SCRAM-SHA-256, SCRAM-SHA-512, PLAIN or OAUTHBEARER

struct Welcome {
  protocol @0 :UInt16;
  clusterId @1 :Uuid;
  nodeId @2 :Int32;
  version @3 :Text;
  messageBytesMax @4 :UInt32;    # of one RPC message after login
  metadataIndex @5 :Int64;
  manyPartitions @6 :Bool;       # the node has produceMany and fetchMany
}

interface Session {
  admin @0 () -> (admin :Admin, error :Error);
  # `idempotent` allocates a producer id. That alone stores nothing once: a batch must carry the id and a sequence number, and
  # produceRecords needs its `sequence`.
  producer @1 (idempotent :Bool) -> (producer :Producer, producerId :Int64 = -1, producerEpoch :Int16 = -1, error :Error);
  consumer @2 () -> (consumer :Consumer, error :Error);
  metadata @3 (request :MetadataRequest) -> (metadata :Metadata, error :Error);
  # Enters a consumer group: its members share the partitions of their topics. `listener` is told what to
  # read, until the membership is left or dropped. A client that follows leaders asks the group's coordinator
  # (see listGroups). Before there ever was a group it asks any node, which makes room for them.
  joinGroup @4 (request :JoinGroupRequest, listener :GroupListener) -> (membership :GroupMembership, error :Error);
  # Transactions. The coordinator of a transactional id is found like a group's, in __transaction_state. Each call may be repeated.
  # Aborts what an earlier instance has left open, and fences it. Batches with the returned id and epoch, the transactional bit and
  # sequences from 0 then belong to a transaction, which begins with the first of them.
  initTransactions @5 (transactionalId :Text, timeoutMs :Int32 = 60000) -> (producer :ProducerIdentity, error :Error);
  # Adds a group's offsets to the transaction, once for each partition. With a member id, that member must own the partitions.
  sendOffsets @6 (producer :ProducerIdentity, group :Text, memberId :Text, offsets :List(GroupPosition)) -> (error :Error);
  # Call it when all batches and offsets are acknowledged, or to abort. `next` is for the next transaction.
  endTransaction @7 (transactionalId :Text, producer :ProducerIdentity, commit :Bool) -> (next :ProducerIdentity, error :Error);
  # The group's offsets in these partitions. overloaded: an open transaction has one of them.
  stableOffsets @8 (group :Text, partitions :List(TopicPartition)) -> (offsets :List(GroupPosition), error :Error);
}

struct ProducerIdentity { id @0 :Int64 = -1; epoch @1 :Int16 = -1; }

struct JoinGroupRequest {
  group @0 :Text;
  topics @1 :List(Text);
  memberId @2 :Text;             # of who comes back; empty: a new member
  instanceId @3 :Text;           # of a static member: whoever has the same takes its place
  held @4 :List(TopicPartition); # what it still reads, when it comes back
  sessionMs @5 :UInt32 = 3000;   # a member may be gone for so long before others take over
  releaseMs @6 :UInt32 = 300000; # a member may take so long to give partitions up
  epoch @7 :Int32 = -1;          # the newest that it was told, when it comes back
  rack @8 :Text;                 # where the client runs: it is given partitions with a replica there, where that is even
  clientId @9 :Text;             # these two are read only from a relaying node (Hello.relayed): the client that it speaks for
  clientAddress @10 :Text;
  # Topics whose partitions of one number go to one member; together they are `topics`. All members must name the same. Such a
  # member is assigned without offsets: it fences the former owner, and then asks stableOffsets.
  bundles @11 :List(List(Text));
}

# On the member's side. Calls arrive in order; an answer to one does not hold up the next.
interface GroupListener {
  # From now on it reads these too, each from its offset. The first call says that it is in the group, and may name none.
  assign @0 (memberId :Text, epoch :Int32, partitions :List(GroupPosition)) -> ();
  # It stops reading these, finishes what it has in hand, commits that, and then answers. `lost`: others may have them already,
  # and nothing is committed.
  revoke @1 (partitions :List(TopicPartition), lost :Bool) -> ();
  # The membership is over. not_leader and its kind: join again, with the same member id and what is held.
  end @2 (error :Error) -> ();
}

interface GroupMembership {
  heartbeat @0 () -> (error :Error);                          # about every sessionMs
  # One after the other. Answers when all are stored, or with why some are not: those of partitions that the member has no more.
  commit @1 (offsets :List(GroupPosition)) -> (error :Error);
  subscribe @2 (topics :List(Text)) -> (error :Error);        # instead of those before
  leave @3 () -> (error :Error);                              # others take over at once
}

# How far a group has come in a partition.
struct GroupPosition {
  at @0 :TopicPartition;
  topicId @1 :Uuid;
  offset @2 :Int64 = -1;         # the next record; -1: the group has none, and its member decides
  fromStart @3 :Bool;            # with -1: a partition that was added to a topic which the group reads already
  epoch @4 :Int32 = -1;          # leader epoch of the last record that was read, -1: unknown
  metadata @5 :Text;             # stored with the offset, and returned by describeGroup; if left out, "pessoa"
}

struct MetadataRequest {
  topics @0 :List(Text);         # these by name ...
  all @1 :Bool;                  # ... or all
  atLeast @2 :Int64 = -1;        # answer only when the node has applied this metadata index
  timeoutMs @3 :UInt32 = 10000;
  create @4 :Bool;               # for who is about to write: named topics that do not exist come into being with the cluster's
                                 # defaults, if the node's setting auto-create permits
  inParts @5 :Bool;              # with all: as many topics as one answer holds, in the order of their ids, and `more`
  after @6 :Uuid;                # of those: the ones behind this id; the first part has none
}

struct Metadata {
  index @0 :Int64;               # of the newest record in it; a client never goes back to a lower one
  clusterId @1 :Uuid;
  controller @2 :Int32 = -1;
  nodes @3 :List(Node);
  topics @4 :List(Topic);        # asked for by name and unknown: the entry carries `error`
  more @5 :Bool;                 # asked in parts: there are topics behind the last one
}

struct Node {
  id @0 :Int32;
  rpc @1 :Text;                  # HOST:PORT, empty when there is no such listener
  kafka @2 :Text;
  http @3 :Text;
  peer @4 :Text;
  rack @5 :Text;
  state @6 :Text;                # "up", "down", "fenced"
  voter @7 :Bool;
  leaders @8 :UInt32;
  replicas @9 :UInt32;
  marks @10 :List(Text);         # "drained", "leaving", "lost", "low", "full", "diverged"; later releases may add more
}

struct Topic {
  name @0 :Text;
  id @1 :Uuid;
  partitions @2 :List(Partition);
  config @3 :List(Setting);      # every key with its value in force
  wantedReplicas @4 :Int16;
  error @5 :Error;
  restoreSource @6 :UInt64;      # of beginRestore; 0: it was not restored
  restoring @7 :Bool;            # until finishRestore
}

struct Setting { key @0 :Text; value @1 :Text; }

struct Partition {
  index @0 :Int32;
  leader @1 :Int32 = -1;
  epoch @2 :Int32 = -1;
  replicas @3 :List(Int32);
  isr @4 :List(Int32);
  pinned @5 :Bool;               # an operator has chosen the replicas, and balancing leaves them
}

# A place in a partition that stays meaningful when leaders change. Clients store it whole.
struct Position {
  topic @0 :Uuid;
  partition @1 :Int32;
  lineage @2 :UInt32;            # 0 until partitions can split
  epoch @3 :Int32 = -1;          # leader epoch of the record before, -1: unknown
  offset @4 :Int64;
}

interface Producer {
  # Appends one batch. `batch` is exactly one record batch with base offset 0. While the leader is still opening the
  # partition's log, as right after createTopic, the call waits.
  produce @0 (request :ProduceRequest) -> (result :Produced, error :Error);
  # The plain form: the node builds the batch.
  produceRecords @1 (request :ProduceRecordsRequest) -> (result :Produced, error :Error);
  # As one `produce` for each of up to 1,024 requests, in their order, with at most 8 MiB of batches together.
  produceMany @2 (requests :List(ProduceRequest)) -> ProduceOutcomes;
}

# Each request gets one outcome. Those that take longer than the others come through `rest`, so a slow partition delays no other.
struct ProduceOutcomes {
  outcomes @0 :List(Outcome);
  rest @1 :Rest;                 # null after the last outcome. Ask within 30 s
  error @2 :Error;               # of produceMany: no request was carried out. Of `next`: the remaining outcomes are unknown
  struct Outcome { index @0 :UInt32; result @1 :Produced; error @2 :Error; }
  interface Rest { next @0 () -> ProduceOutcomes; }
}

struct ProduceRequest {
  topic @0 :Uuid;
  partition @1 :Int32;
  acks @2 :Int8 = -1;            # -1: synced on the in-sync replicas; 1: synced on the leader; 0: answered before anything
  timeoutMs @3 :UInt32 = 30000;
  epoch @4 :Int32 = -1;          # the leader epoch the client knows
  batch @5 :Data;
  atLeast @6 :Int64 = -1;        # a metadata index, such as createTopic's: a node that has not applied it yet waits
}

struct ProduceRecordsRequest {
  topic @0 :Uuid;
  partition @1 :Int32;
  acks @2 :Int8 = -1;
  timeoutMs @3 :UInt32 = 30000;
  records @4 :List(Record);
  # With a sequence number, a repeated call is stored once; without one it is stored again. It numbers the first record. Each
  # partition starts at 0, and the next call has this number plus the count of records, modulo 2^31. Needs acks -1.
  sequence @5 :Int32 = -1;
  producerId @6 :Int64 = -1;     # with `sequence`. -1: this Producer's own; else one from an earlier connection, to any node
  atLeast @7 :Int64 = -1;        # as in ProduceRequest
  transactionEpoch @8 :Int16 = -1; # with `sequence` and `producerId`: the records belong to the transaction of this epoch
}

struct Record {
  timestamp @0 :Int64 = -1;      # -1: now
  key :union { none @1 :Void; some @2 :Data; }
  value :union { none @3 :Void; some @4 :Data; }
  headers @5 :List(Header);
}
struct Header { key @0 :Text; value :union { none @1 :Void; some @2 :Data; } }

struct Produced {
  baseOffset @0 :Int64 = -1;     # -1 with acks 0
  appendTime @1 :Int64 = -1;
  logStart @2 :Int64 = -1;
  duplicate @3 :Bool;
}

interface Consumer {
  # Long poll: answers with whole batches from the one that contains the position, or empty at the deadline.
  fetch @0 (request :FetchRequest) -> (result :Fetched, error :Error);
  # Where `at` lies now.
  offset @1 (request :OffsetRequest) -> (result :OffsetAnswer, error :Error);
  # The plain form of fetch: the node decodes and decompresses the batches, and begins exactly at the position.
  fetchRecords @2 (request :FetchRecordsRequest) -> (result :FetchedRecords, error :Error);
  # As one `fetch` for each of up to 1,024 requests, for partitions that this node leads. Answers as soon as one has its outcome.
  fetchMany @3 (requests :List(FetchRequest)) -> FetchOutcomes;
}

# As ProduceOutcomes. Releasing `rest` ends the fetches that still wait.
struct FetchOutcomes {
  outcomes @0 :List(Outcome);
  rest @1 :Rest;
  error @2 :Error;
  struct Outcome { index @0 :UInt32; result @1 :Fetched; error @2 :Error; }
  interface Rest { next @0 () -> FetchOutcomes; }
}

struct FetchRequest {
  position @0 :Position;
  bytesMin @1 :UInt32 = 1;
  bytesMax @2 :UInt32 = 1048576;
  waitMs @3 :UInt32 = 500;
  partAt @4 :Int64 = -1;         # a batch too large for one reply comes in parts: its bytes from here on. -1: the client does
                                 # not put parts together, and such a batch is an error
  committed @5 :Bool;            # read below the last stable offset only, and list the aborted transactions
}
struct Fetched {
  batches @0 :Data;
  highWatermark @1 :Int64;
  logStart @2 :Int64;
  nextOffset @3 :Int64;          # where to go on
  batchBytes @4 :UInt32;         # not 0: `batches` is a part of one batch of this size. Ask for the rest at the same position
  lastStable @5 :Int64 = -1;     # the first offset of the oldest open transaction, else the high watermark; -1: not told
  aborted @6 :List(AbortedRange);
}
# The reader leaves out this producer's transactional batches in [first, marker), and every control batch.
struct AbortedRange { producerId @0 :Int64; first @1 :Int64; marker @2 :Int64; }
struct FetchRecordsRequest {
  position @0 :Position;
  bytesMax @1 :UInt32 = 1048576; # of the decoded records, at most 4 MiB. A first record of up to 7 MiB is returned regardless
  recordsMax @2 :UInt32 = 10000; # likewise
  waitMs @3 :UInt32 = 500;       # for the first record
  committed @4 :Bool;            # leave out the records of open and aborted transactions
}
struct FetchedRecords {
  records @0 :List(FetchedRecord);
  next @1 :Position;             # for the next call. It may advance without records, over offsets that compaction has removed
  highWatermark @2 :Int64;
  logStart @3 :Int64;
  lastStable @4 :Int64 = -1;
}
struct FetchedRecord {
  offset @0 :Int64;
  epoch @1 :Int32 = -1;          # of the leader that stored it
  timestamp @2 :Int64 = -1;
  key :union { none @3 :Void; some @4 :Data; }
  value :union { none @5 :Void; some @6 :Data; }
  headers @7 :List(Header);
}
struct OffsetRequest {
  topic @0 :Uuid;
  partition @1 :Int32;
  at :union { start @2 :Void; end @3 :Void; time @4 :Int64; }   # end: the high watermark; time: the first record not older
  committed @5 :Bool;            # the end is the last stable offset
}
struct OffsetAnswer { offset @0 :Int64 = -1; timestamp @1 :Int64 = -1; epoch @2 :Int32 = -1; logEnd @3 :Int64 = -1; }

interface Admin {
  createTopic @0 (request :CreateTopicRequest) -> (topic :Topic, index :Int64, error :Error);
  deleteTopic @1 (name :Text) -> (index :Int64, error :Error);
  alterTopic @2 (request :AlterTopicRequest) -> (topic :Topic, index :Int64, error :Error);
  describeTopic @3 (name :Text) -> (description :TopicDescription, error :Error);
  cluster @4 () -> (info :ClusterInfo, error :Error);
  health @5 () -> (health :Health, error :Error);
  # Removes records below `before` (-1: all below the high watermark). Answers with the new log start.
  deleteRecords @6 (topic :Text, partition :Int32, before :Int64) -> (logStart :Int64, error :Error);
  # Consumer groups. A group is looked after by the leader of a partition of __consumer_offsets, the one that murmur2 of its name gives
  # as for a record's key. Other nodes forward the call; to a client that follows leaders they answer not_leader, and name the node.
  # listGroups lists the groups of one such partition, or with -1 all groups.
  listGroups @7 (partition :Int32) -> (groups :List(GroupListing), error :Error);
  describeGroup @8 (group :Text) -> (description :GroupDescription, error :Error);
  deleteGroup @9 (group :Text) -> (error :Error);     # and its offsets; refused while it has members
  seekGroup @10 (group :Text, offsets :List(GroupPosition)) -> (error :Error); # likewise
  # Health reports a `pessoa recover`, and lost records, until this call. not_found: there is neither.
  acknowledgeRecovery @11 () -> (index :Int64, error :Error);
  # Reads every replica of a partition and compares them. A damaged one is repaired afterwards.
  verifyPartition @12 (topic :Text, partition :Int32) -> (report :PartitionVerification, error :Error);
  # For verifyPartition: reads the answering node's replica, and hashes [from, end). With end = -1 nothing is read.
  verifyReplica @13 (topic :Uuid, partition :Int32, from :Int64, end :Int64) -> (report :ReplicaVerification, error :Error);
  # The events of one node (-1: the one that is asked) with a sequence number above `after`. If there are none, the call waits for
  # one, up to `waitMs` and at most 10 s. Pass `last` and `process` of the previous page: after a restart the node's events begin again.
  events @14 (after :UInt64, waitMs :UInt32, node :Int32 = -1, process :UInt64) -> (page :EventPage, error :Error);
  # The live actors of a node (-1: the answering one), each before its children. Leave `from` out for the first page;
  # `next` is the `from` of the following page, and is missing on the last.
  actors @15 (node :Int32 = -1, from :TopicPartition) -> (actors :List(ActorInfo), next :TopicPartition, error :Error);
  # Deletes a group's offsets in one topic; refused while a member subscribes to it. not_found: no such group, or no such offsets.
  deleteGroupOffsets @16 (group :Text, topic :Text) -> (error :Error);
  # For the lag of groups: the answering node's in-sync replicas of these partitions. Others are left out.
  replicaStatuses @17 (partitions :List(ReplicaQuery)) -> (statuses :List(ReplicaStatus), error :Error);
  # The partitions that move or wait to, with their progress.
  moves @18 () -> (report :MoveReport, error :Error);
  # `move` begins a move to `target`, whose first node is the preferred leader, and pins the partition at its end.
  movePartition @19 (topic :Text, partition :Int32, action :MoveAction, target :List(Int32)) -> (decision :Decision, error :Error);
  # Pauses or resumes balancing, and sets the rate of all moves (0: as it is).
  configureMoves @20 (pause :Bool, resume :Bool, bytesPerSecond :UInt64) -> (decision :Decision, error :Error);
  # Elects the preferred replica. With `unclean`, elects the best log (or that of `node`) of a partition without a leader, and may
  # lose records. With `validateOnly` nothing changes, and the notes say what would.
  electLeader @21 (topic :Text, partition :Int32, unclean :Bool, node :Int32 = -1, validateOnly :Bool) -> (decision :Decision, error :Error);
  # The nodes can stop without an outage if there are no obstacles.
  canStop @22 (nodes :List(Int32)) -> (decision :Decision, error :Error);
  # Moves the node's leaderships away. node_needed, unless `force`: it cannot stop. For `keepMs` it does not count as lost.
  drainNode @23 (node :Int32, undrain :Bool, force :Bool, keepMs :Int64) -> (decision :Decision, error :Error);
  # Begins to remove the nodes, or cancels that. node_needed, unless `lowerReplicas`: a topic would lack nodes.
  removeNodes @24 (nodes :List(Int32), lowerReplicas :Bool, cancel :Bool) -> (decision :Decision, error :Error);
  # The three calls of a restore; each may be repeated. The first creates a topic that refuses other clients, or returns the one
  # that has this `source`: any number but 0 that identifies the content. With fewer nodes than replicas, the rest is added later.
  beginRestore @25 (request :CreateTopicRequest, source :UInt64) -> (topic :Topic, index :Int64, error :Error);
  # Appends up to 4,096 batches, as fetch returns them, at their own offsets. They must leave no hole, from offset 0 on; those that
  # are there already are skipped. `end` is committed.
  restoreBatches @26 (topic :Uuid, partition :Int32, batches :Data, atLeast :Int64 = -1) -> (end :Int64, error :Error);
  finishRestore @27 (name :Text, source :UInt64) -> (index :Int64, error :Error);
  # The transactional ids of one partition of __transaction_state that sort behind `after`; `more`: ask again behind the last one.
  listTransactions @28 (partition :Int32, after :Text) -> (transactions :List(TransactionInfo), more :Bool, error :Error);
  describeTransaction @29 (transactionalId :Text) -> (transaction :TransactionInfo, error :Error);
  # Aborts the open transaction as its timeout would. not_found: there is none.
  abortTransaction @30 (transactionalId :Text) -> (error :Error);
  # All users and access rules of a secured cluster; of the verifiers, only the iterations. `authorities`: what a client must
  # trust, in PEM; empty if the nodes show the operator's certificate.
  access @31 () -> (all :AccessChange, authorities :Text, error :Error);
  changeAccess @32 (change :AccessChange) -> (index :Int64, error :Error);
  # The decision for a principal at an address, and a sentence that names the deciding rule. `question.deny` is not read.
  checkAccess @33 (question :AccessRule) -> (allowed :Bool, reason :Text, error :Error);
  # Each node's mode, and the callers that it serves only because it is permissive.
  securityStatus @34 () -> (nodes :List(NodeSecurity), error :Error);
  # Also of an open cluster. `changeAccess` changes them.
  quotas @35 () -> (all :List(Quota), error :Error);
}

# One atomic change. Rules are removed first.
struct AccessChange {
  users @0 :List(UserChange);
  added @1 :List(AccessRule);
  removed @2 :List(AccessRule);
  quotas @3 :List(Quota);
  mode @4 :SecurityMode;         # none: as it is
}
enum SecurityMode { none @0; permissive @1; enforcing @2; }
struct Quota {
  user @0 :Text;                 # null: it does not matter; empty: each user without a quota of its own
  clientId @1 :Text;             # likewise
  kind @2 :Text;                 # producer_byte_rate, consumer_byte_rate, controller_mutation_rate
  rate @3 :Float64;              # for each second and node; 0 removes the quota
}
struct NodeSecurity {
  node @0 :Int32;
  mode @1 :SecurityMode;         # none: it has no secret
  answered @2 :Bool;             # else the mode is that of its last start, and its callers are unknown
  tolerated @3 :List(ToleratedCaller);
}
struct ToleratedCaller { principal @0 :Text; host @1 :Text; listener @2 :Text; clientId @3 :Text; reason @4 :Text; ageMs @5 :Int64; }
struct UserChange {
  name @0 :Text;
  action @1 :Action;
  admin @2 :Int8 = -1;           # 0 or 1; -1: as it is
  sha256 @3 :ScramVerifier;      # left out: as it is; with 0 iterations: removed
  sha512 @4 :ScramVerifier;
  enum Action { put @0; create @1; alter @2; remove @3; } # put: whether the user exists or not
}
struct ScramVerifier { salt @0 :Data; iterations @1 :Int32; storedKey @2 :Data; serverKey @3 :Data; }
struct AccessRule {
  principal @0 :Text;            # "User:app", or "User:*"
  resource @1 :Text;             # topic, group, cluster, transactional-id
  name @2 :Text;                 # "*": every name; of the cluster, "kafka-cluster"
  prefixed @3 :Bool;
  operation @4 :Text;            # all, read, write, create, delete, alter, describe, cluster-action, describe-configs, alter-configs,
                                 # idempotent-write
  deny @5 :Bool;
  host @6 :Text = "*";           # an address, or a network such as 10.0.0.0/8
}

struct TransactionInfo {
  id @0 :Text;
  state @1 :Text;                # Kafka's: Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit, CompleteAbort
  producer @2 :ProducerIdentity;
  timeoutMs @3 :Int32;
  started @4 :Int64 = -1;        # -1: no transaction is open
  partitions @5 :List(TopicPartition); # of the open transaction, and those that await a marker; not in a list
}

enum MoveAction { move @0; cancel @1; unpin @2; }
struct Decision {
  index @0 :Int64;               # of the metadata log
  obstacles @1 :List(Text);      # of canStop
  notes @2 :List(Text);          # for the operator
}
struct MoveReport {
  moves @0 :List(Move);          # running ones first; at most 1,000
  total @1 :UInt32;              # listed or not
  paused @2 :Bool;
  bytesPerSecond @3 :UInt64;
  balancing @4 :Bool;            # more moves or changes of leaders are about to be planned
  removals @5 :List(Removal);
}
struct Move {
  at @0 :TopicPartition;
  replicas @1 :List(Int32);
  target @2 :List(Int32);
  reason @3 :Text;               # "repair", "removal", "request", "resize", "balance"
  waitsFor @4 :Text;             # empty: it copies
  bytesCopied @5 :Int64 = -1;    # both are estimated from offsets; -1: the leader has not answered
  bytesLeft @6 :Int64 = -1;
}
struct Removal { node @0 :Int32; replicas @1 :UInt32; waitsFor @2 :Text; }

struct ReplicaQuery {
  topic @0 :Uuid;
  partition @1 :Int32;
  offsets @2 :List(Int64);       # whose times are wanted; at most 1,000 in one call
}
struct ReplicaStatus {
  topic @0 :Uuid;
  partition @1 :Int32;
  logStart @2 :Int64;
  highWatermark @3 :Int64;       # -1: not known yet
  times @4 :List(Int64);         # of the batches that hold those offsets, -1: unknown; empty: the log cannot be read now
  logEnd @5 :Int64 = -1;
  bytes @6 :UInt64;
  copiedEnd @7 :Int64 = -1;      # from the leader: how far the replica that a move adds has come
}

struct ActorInfo {
  role @0 :Text;                 # supervisor, gateway, controller, peer, broker, replica, leader, coordinator, member
  depth @1 :UInt8;               # in the supervision tree; the supervisor has 0
  topic @2 :Text;                # of a replica, leader or coordinator; else empty
  partition @3 :Int32 = -1;
  epoch @4 :Int32 = -1;          # the partition's leader epoch
  otherNode @5 :Int32 = -1;      # a peer: the node that it stands for; a replica or controller: the node that it follows
  group @6 :Text;                # of members
  count @7 :UInt32 = 1;          # the members of a group have one entry
}

struct PartitionVerification {
  replicas @0 :UInt32;           # that were read to their end
  bytes @1 :UInt64;
  problems @2 :List(Text);       # empty: all replicas are intact and equal
}
struct ReplicaVerification {
  logStart @0 :Int64;
  highWatermark @1 :Int64;
  bytes @2 :UInt64;
  digest @3 :UInt64;
}

struct EventPage {
  node @0 :Int32;
  process @1 :UInt64;            # another number after each start of the node
  events @2 :List(Event);        # oldest first
  last @3 :UInt64;               # `after` of the next call
  missed @4 :UInt64;             # events before these that the node has discarded; it keeps 4,096
  more @5 :Bool;                 # the next call will not wait
}
struct Event {
  sequence @0 :UInt64;
  time @1 :Int64;                # milliseconds since 1970, by the node's clock
  index @2 :Int64;               # of the metadata log: the event's own record, or the newest that the node had applied
  kind @3 :Text;                 # link_up, link_down, controller_elected, elected, first_ack, truncated, replica_failed,
                                 # registered, fenced, unfenced, leaderless, out_of_sync, in_sync; later releases may add more
  fromMetadata @4 :Bool;         # other nodes may report it too, with the same index, kind and node
  node @5 :Int32;                # that it is about; of a link, its other end
  topic @6 :Text;                # empty: not about a partition
  partition @7 :Int32 = -1;
  epoch @8 :Int32 = -1;          # the leader epoch; of controller_elected, the Raft term
  records @9 :Int64;             # that were truncated
  text @10 :Text;                # one sentence for people
}

struct GroupListing { id @0 :Text; state @1 :Text; protocolType @2 :Text; }
struct GroupDescription {
  group @0 :GroupListing;
  epoch @1 :Int32;               # rises with each sharing out of the partitions
  protocol @2 :Text;             # "range"
  members @3 :List(GroupMember);
  offsets @4 :List(GroupOffset);
}
struct GroupMember {
  id @0 :Text;
  instanceId @1 :Text;           # of a static member
  clientId @2 :Text;
  host @3 :Text;
  assignment @4 :List(TopicPartition);
}
struct TopicPartition { topic @0 :Text; partition @1 :Int32; }
struct GroupOffset { at @0 :TopicPartition; committed @1 :Int64; metadata @2 :Text; }

struct CreateTopicRequest {
  name @0 :Text;
  partitions @1 :Int32 = -1;     # -1: the cluster's default
  replicas @2 :Int16 = -1;       # -1: min(3, nodes)
  config @3 :List(Setting);
}
struct AlterTopicRequest {
  name @0 :Text;
  partitions @1 :Int32 = -1;     # the new total, -1: as it is
  config @2 :List(Setting);      # an empty value goes back to the default
  replicas @3 :Int16 = -1;       # the new replication factor, which unpins all partitions; -1: as it is
}
struct TopicDescription {
  topic @0 :Topic;
  partitions @1 :List(PartitionDescription);
  chosen @2 :List(Setting);      # the settings that were set explicitly, as they were given
}
struct PartitionDescription {
  partition @0 :Partition;
  logStart @1 :Int64 = -1;
  highWatermark @2 :Int64 = -1;
  logEnd @3 :Int64 = -1;
  bytes @4 :UInt64;
  error @5 :Error;
}
struct ClusterInfo { clusterId @0 :Uuid; controller @1 :Int32; nodes @2 :List(Node); }
struct Health {
  healthy @0 :Bool;
  reasons @1 :List(Text);
  nodesDown @2 :List(Int32);
  leaderless @3 :UInt32;
  underReplicated @4 :UInt32;
  belowWanted @5 :UInt32;
  failedCopies @6 :List(Text);   # on the answering node; other nodes do not know them. Part of `reasons`
  notes @7 :List(Text);          # drained and leaving nodes, old transactions; these do not make a cluster unhealthy
  transactionNotes @8 :List(Text); # of the answering node's partitions. Part of `notes`
}
