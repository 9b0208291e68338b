@0xb3c714a91363f2e6;
# The records of the metadata log, as they lie on disk (one message per record value) and later travel between nodes.
# Fields are only added, at the end; a reader that meets an unknown union tag stops (it must not skip a decision).

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("pessoa::wire");

using Client = import "client.capnp";

struct MetadataRecord {
  version @0 :UInt16 = 1;
  union {
    clusterCreated @1 :ClusterCreated;
    nodeRegistered @2 :NodeRegistered;
    topicCreated @3 :TopicCreated;
    topicDeleted @4 :TopicDeleted;
    topicConfigChanged @5 :TopicConfigChanged;
    partitionsAdded @6 :PartitionsAdded;
    partitionChanged @7 :PartitionChanged;
    producerIdsAllocated @8 :ProducerIdsAllocated;
    featureLevelRaised @9 :FeatureLevelRaised;
    termBegan @10 :TermBegan;
    nodeFenced @11 :NodeLife;
    nodeUnfenced @12 :NodeLife;
    nodeIdReserved @13 :NodeIdReserved;
    votersChanged @14 :VotersChanged;
    clusterRecovered @15 :ClusterRecovered;
    nodeMarked @16 :NodeMarked;
    recordsLost @17 :RecordsLost;
    lossesAcknowledged @18 :Void;
    topicReplicasChanged @19 :TopicReplicasChanged;
    nodeRemoved @20 :NodeRemoved;
    movesConfigured @21 :MovesConfigured;
    topicRestored @22 :Client.Uuid;
    accessChanged @23 :Client.AccessChange;
    holdChanged @24 :HoldChanged;
    bucketChosen @25 :BucketChosen;
    originsChanged @26 :OriginsChanged;
    partitionResumed @27 :PartitionResumed;
    columnsPublished @28 :ColumnsPublished;
    partitionsChanged @29 :PartitionsChanged;
    movedForLoad @30 :MovedForLoad;
    ownershipChanged @31 :OwnershipChanged;
    compactionRequested @32 :Client.CompactionRequested;
  }
}

struct ClusterCreated { id @0 :Client.Uuid; name @1 :Text; founders @2 :Int32; }
struct NodeRegistered {
  node @0 :Int32;
  directory @1 :Client.Uuid;
  rpc @2 :Text;
  peer @3 :Text;
  kafka @4 :Text;
  http @5 :Text;
  rack @6 :Text;
  version @7 :Text;
  process @8 :UInt64;
  pageCacheLost @9 :Bool;
  featureLevel @10 :Int32;
  starts @11 :UInt64;
  kafkaListeners @12 :List(Client.Setting);  # name and HOST:PORT
  security @13 :Client.SecurityMode;
  roundTripMs @14 :UInt32;
  leaderRack @15 :Text;
  bucket @16 :Text;  # empty: none; null: not known
  place @17 :UInt64;
}
struct Assignment { replicas @0 :List(Int32); }
struct TopicCreated {
  topic @0 :Client.Uuid;
  name @1 :Text;
  wantedReplicas @2 :Int16;
  config @3 :List(Client.Setting);
  partitions @4 :List(Assignment);
  restoreSource @5 :UInt64;
  restoring @6 :Bool;
  origins @7 :List(Client.TopicOrigin);
  mirror @8 :Bool;
  archived @9 :Client.ArchiveOrigin;
}
struct OriginsChanged { topic @0 :Client.Uuid; origins @1 :List(Client.TopicOrigin); }
struct ColumnsPublished { topic @0 :Client.Uuid; columns @1 :Client.Columns; }
struct OwnershipChanged { topic @0 :Client.Uuid; owner @1 :Text; unchecked @2 :Bool; committedOnly @3 :Bool; }
struct TopicDeleted {
  topic @0 :Client.Uuid;
  nameHash @1 :UInt64;       # only in snapshots
  lastEpoch @2 :Int32 = -1;  # only in snapshots
}
struct TopicConfigChanged { topic @0 :Client.Uuid; config @1 :List(Client.Setting); }
struct PartitionsAdded { topic @0 :Client.Uuid; added @1 :List(Assignment); }
struct PartitionChanged {
  topic @0 :Client.Uuid;
  partition @1 :Int32;
  leader @2 :Int32 = -1;
  epoch @3 :Int32;
  replicas @4 :List(Int32);
  isr @5 :List(Int32);
  partitionEpoch @6 :Int32;
  minInSync @7 :Int16;
  eligible @8 :List(Int32);
  suspect @9 :List(Int32);
  adding @10 :List(Int32);
  removing @11 :List(Int32);
  stale @12 :List(Int32);
  target @13 :List(Int32);
  reason @14 :UInt8;               # 0 none, 1 repair, 2 removal, 3 request, 4 resize, 5 balance
  pinned @15 :Bool;
  doubt @16 :DoubtfulElection;     # from feature level 6 on, if there was one
}
struct DoubtfulElection { epoch @0 :Int32; electedEpoch @1 :Int32; electedEnd @2 :Int64; allBelow @3 :Int32; }
struct PartitionDelta {            # replicas are named by their position in the partition's list
  leader @0 :Int8 = -1;
  newEpoch @1 :Bool;
  isr @2 :UInt64;                  # a bit for each replica that enters or leaves
  eligible @3 :UInt64;
  suspect @4 :UInt64;
  stale @5 :UInt64;
}
struct PartitionsChanged {
  topics @0 :List(Client.Uuid);
  counts @1 :List(UInt16);         # for each topic, how many of `partitions` are its own
  partitions @2 :List(UInt16);
  deltaIndexes @3 :List(UInt32);   # for each of `partitions`, its place in `deltas`
  deltas @4 :List(PartitionDelta); # each different one once
}
struct MovedForLoad {
  topic @0 :Client.Uuid;
  partition @1 :Int32;
  from @2 :Int32;
  to @3 :Int32;
  copies @4 :Bool;
  timeMs @5 :Int64;
  why @6 :Text;
}
struct ProducerIdsAllocated { node @0 :Int32; next @1 :Int64; }
struct FeatureLevelRaised { level @0 :Int32; }
struct TermBegan { leader @0 :Int32; nonce @1 :UInt64; index @2 :Int64 = -1; }
struct NodeLife { node @0 :Int32; life @1 :Int64; left @2 :Bool; }
struct NodeIdReserved { node @0 :Int32; }
struct Voter { node @0 :Int32; directory @1 :Client.Uuid; }
struct VotersChanged { voters @0 :List(Voter); leaving @1 :List(Voter); }
struct ClusterRecovered { removed @0 :List(Int32); acknowledged @1 :Bool; }
struct NodeMarked {
  node @0 :Int32;
  low @1 :Bool;
  full @2 :Bool;
  diverged @3 :Bool;
  lost @4 :Bool;
  drained @5 :Bool;
  keptUntil @6 :Int64 = -1;
  leaving @7 :Bool;
  lowerReplicas @8 :Bool;
}
struct NodeRemoved { node @0 :Int32; }
struct TopicReplicasChanged { topic @0 :Client.Uuid; wantedReplicas @1 :Int16; }
struct MovesConfigured { paused @0 :Bool; bytesPerSecond @1 :UInt64; }
struct RecordsLost { topic @0 :Client.Uuid; partition @1 :Int32; from @2 :Int64; end @3 :Int64; keptBy @4 :Int32; inBucket @5 :Bool; }
struct BucketChosen { archive @0 :Client.Uuid; bucket @1 :Text; former @2 :Client.Uuid; restoring @3 :Bool; rehearsal @4 :Bool;
                      inherited @5 :Bool; }
struct PartitionResumed { topic @0 :Client.Uuid; partition @1 :Int32; origin @2 :Client.PartitionOrigin; }
struct HoldChanged { hold @0 :Int64; renewals @1 :Int64; added @2 :List(Client.Uuid); released @3 :List(Client.Uuid); ended @4 :Bool; }
