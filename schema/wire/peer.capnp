@0xf4fcaa93492a73b4;
# The messages between nodes. A frame (docs/internals/protocols/links.md) holds one PeerMessage, with the batches it
# speaks of behind it as they lie in the log, or one PeerSignal, which is for the links themselves. Fields are
# only added, at the end; a reader that meets an unknown union tag refuses the frame.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("pessoa::wire");

using Client = import "client.capnp";

# -- the links themselves ---

struct PeerSignal {
  union {
    hello @0 :PeerHello;           # the first word of whoever connects
    welcome @1 :PeerWelcome;       # ... and its answer
    refused @2 :Client.Error;      # ... or this one, and the end
    joined @3 :PeerJoined;         # the answer to a directory without a cluster
    heartbeat @4 :UInt64;          # answered at once with the same number
    heartbeatAnswer @5 :UInt64;
    credit @6 :UInt64;             # bytes of this connection that the receiver has let go of, since its beginning
    empty @7 :PeerEmpty;           # the answer of a directory without a cluster to a hello with `forming`
  }
}

struct PeerHello {
  versionMin @0 :UInt16;
  versionMax @1 :UInt16;
  cluster @2 :Client.Uuid;         # none: a directory that wants to join
  node @3 :Int32 = -1;
  directory @4 :Client.Uuid;
  process @5 :UInt64;
  to @6 :Int32 = -1;               # the node that is expected here; -1: any
  lane @7 :UInt8;
  generation @8 :UInt64;           # of the caller's link; both lanes of a link have the same
  address @9 :Text;                # where the caller is reached
  known @10 :List(PeerAddress);
  forming @11 :Bool;               # an empty directory with --new and --join
  founder @12 :Bool;               # ... that is the first of its list, and may found a cluster on the answer
}
struct PeerEmpty { process @0 :UInt64; list @1 :List(Text); }
struct PeerWelcome {
  version @0 :UInt16;              # the one in use from now on
  node @1 :Int32;
  directory @2 :Client.Uuid;
  process @3 :UInt64;
  window @4 :UInt64;               # bytes that may be sent and not yet let go of
  known @5 :List(PeerAddress);
  generation @6 :UInt64;           # of the answering node's own link: its connections of earlier ones have ended
}
struct PeerJoined {
  cluster @0 :Client.Uuid;
  node @1 :Int32;
  known @2 :List(PeerAddress);
}
struct PeerAddress { node @0 :Int32; address @1 :Text; }

# -- the messages ---

struct PeerMessage {
  union {
    voteRequest @0 :VoteRequest;
    voteAnswer @1 :VoteAnswer;
    appendRequest @2 :AppendRequest;
    appendAnswer @3 :AppendAnswer;
    takeOver @4 :TakeOver;
    askController @5 :AskController;
    controllerAnswered @6 :ControllerAnswered;
    replicaFetch @7 :ReplicaFetch;
    replicaData @8 :ReplicaData;
    replicaDiverged @9 :ReplicaDiverged;
    replicaRefused @10 :ReplicaRefused;
    replicaProgress @11 :ReplicaProgress;
    snapshotPart @12 :SnapshotPart;
    snapshotAnswer @13 :SnapshotAnswer;
    replicaConfirm @14 :ReplicaConfirm;
    leaderHistory @15 :LeaderHistory;
    transaction @16 :TransactionMessage;
    queue @17 :QueueMessage;
    askUploads @18 :AskUploads;
    uploadsTold @19 :UploadsTold;
  }
}

struct VoteRequest { term @0 :Int32; lastTerm @1 :Int32; logEnd @2 :Int64; pre @3 :Bool; transfer @4 :Bool; }
struct VoteAnswer { term @0 :Int32; pre @1 :Bool; granted @2 :Bool; }
struct AppendRequest {             # the batches stand behind the message
  term @0 :Int32;
  from @1 :Int64;
  termBefore @2 :Int32;
  committedEnd @3 :Int64;
  round @4 :UInt64;
}
struct AppendAnswer {
  term @0 :Int32;
  round @1 :UInt64;
  matched @2 :Bool;
  end @3 :Int64;
  lastTerm @4 :Int32;
  recovering @5 :Bool;
}
struct TermStart { index @0 :Int64; nonce @1 :UInt64; }
struct LeaderHistory { term @0 :Int32; terms @1 :List(TermStart); last @2 :Int64; committed @3 :Int64; }
struct TakeOver { term @0 :Int32; }
struct SnapshotPart {              # the data stands behind the message
  term @0 :Int32;
  end @1 :Int64;
  lastTerm @2 :Int32;
  size @3 :UInt64;
  at @4 :UInt64;
  round @5 :UInt64;
}
struct SnapshotAnswer { term @0 :Int32; end @1 :Int64; stored @2 :UInt64; round @3 :UInt64; }

struct AskController {
  id @0 :UInt64;
  what :union {
    createTopic @1 :CreateTopic;
    alterTopic @2 :AlterTopic;
    deleteTopic @3 :DeleteTopic;
    registerNode @4 :Data;         # a NodeRegistered as it lies in the metadata log
    allocateProducerIds @5 :Int32; # the node
    reserveNodeId @6 :Void;
    changeInSync @7 :ChangeInSync;
    replicaFailed @8 :ReplicaFailed;
    leave @9 :MemberLife;
    acknowledgeRecovery @10 :Void;
    markDisk @11 :MarkDisk;
    markDiverged @12 :Int32;       # the node
    recordLoss @13 :Data;          # a RecordsLost as it lies in the metadata log
    movePartition @14 :MovePartition;
    configureMoves @15 :ConfigureMoves;
    electLeader @16 :ElectLeader;
    checkStop @17 :List(Int32);    # the nodes
    drainNode @18 :DrainNode;
    removeNodes @19 :RemoveNodes;
    describeController @20 :Void;
    changeAccess @21 :Client.AccessChange;
    changeHold @22 :ChangeHold;
    chooseBucket @23 :ChooseBucket;
    recordLeaderLoss @24 :RecordLeaderLoss;
    adoptArchive @25 :AdoptArchive;
    publishColumns @26 :PublishColumns;
    reportLoad @27 :PeerLoadReport;
    describeLoad @28 :Void;
    changeOwnership @29 :ChangeOwnership;
    reportQuiet @30 :UInt64;       # the sender's process; at feature level 6
    requestCompaction @31 :Client.CompactionRequested;
  }
}
struct CreateTopic {
  name @0 :Text;
  partitions @1 :Int32;
  replicas @2 :Int32;
  config @3 :List(Client.Setting);
  validateOnly @4 :Bool;
  assignment @5 :List(List(Int32));
  restoreSource @6 :UInt64;
  origins @7 :List(Client.TopicOrigin);
  mirror @8 :Bool;
  id @9 :Client.Uuid;
  archived @10 :Client.ArchiveOrigin;
  committedOnly @11 :Bool;
}
struct PublishColumns { topic @0 :Client.Uuid; columns @1 :Client.Columns; replaces @2 :Bool; }
struct ChangeOwnership { topic @0 :Client.Uuid; action @1 :Client.OwnershipAction; owner @2 :Text; }
struct AdoptArchive { archive @0 :Client.Uuid; topics @1 :UInt32; rehearsal @2 :Bool; }
struct AlterTopic {
  name @0 :Text;
  partitions @1 :Int32;
  config @2 :List(Client.Setting);
  replacesConfig @3 :Bool;
  validateOnly @4 :Bool;
  replicas @5 :Int32 = -1;
  assignment @6 :List(List(Int32));
  restoreSource @7 :UInt64;
}
struct MovePartition {
  topic @0 :Text;
  partition @1 :Int32;
  action @2 :UInt8;                # 0 move, 1 cancel, 2 unpin
  target @3 :List(Int32);
  keepSize @4 :Bool;
}
struct ChangeHold { action @0 :Client.HoldAction; hold @1 :Int64; released @2 :List(Client.Uuid); }
struct ChooseBucket { archive @0 :Client.Uuid; bucket @1 :Text; replaces @2 :Client.Uuid; claims @3 :Bool; owns @4 :Bool; }
struct RecordLeaderLoss { loss @0 :Data; leader @1 :Int32; epoch @2 :Int32; }  # `loss` as in recordLoss
struct ConfigureMoves { pause @0 :Bool; resume @1 :Bool; bytesPerSecond @2 :UInt64; }
struct ElectLeader {
  topic @0 :Text;
  partition @1 :Int32;
  unclean @2 :Bool;
  node @3 :Int32;
  validateOnly @4 :Bool;
  origin @5 :Client.PartitionOrigin;
  endsWait @6 :Bool;
}
struct DrainNode { node @0 :Int32; drain @1 :Bool; force @2 :Bool; keepMs @3 :Int64; }
struct RemoveNodes { nodes @0 :List(Int32); lowerReplicas @1 :Bool; cancel @2 :Bool; }
struct DeleteTopic { name @0 :Text; id @1 :Client.Uuid; }
struct MemberLife { node @0 :Int32; life @1 :Int64; }
struct PartitionKey { topic @0 :Client.Uuid; index @1 :Int32; }
struct ChangeInSync {
  key @0 :PartitionKey;
  leader @1 :MemberLife;
  epoch @2 :Int32;
  partitionEpoch @3 :Int32;
  isr @4 :List(MemberLife);
  swap @5 :Bool;
  lastEpoch @6 :Int32 = -1;        # of a candidate's log
  logEnd @7 :Int64 = -1;           # -1: no candidate speaks
  logStart @8 :Int64 = -1;
  folderLost @9 :Bool;
  highWatermark @10 :Int64;        # as far as the candidate knows it
}
struct MarkDisk { node @0 :MemberLife; low @1 :Bool; full @2 :Bool; }
struct ReplicaFailed { key @0 :PartitionKey; replica @1 :MemberLife; why @2 :Text; }

struct ControllerAnswered {
  id @0 :UInt64;
  refused @1 :Client.Error;        # null: done
  index @2 :Int64;
  topic @3 :Client.Uuid;
  firstProducer @4 :Int64;
  producers @5 :Int64;
  node @6 :Int32;
  partition @7 :Data;              # a PartitionChanged as it lies in the metadata log; empty: none
  obstacles @8 :List(Text);
  notes @9 :List(Text);
  term @10 :Int32 = -1;
  committedEnd @11 :Int64;
  members @12 :List(QuorumMember);
  balancing @13 :Bool;
  load @14 :PeerLoadReport;
  loadMoves @15 :List(Data);       # each a MovedForLoad as it lies in the metadata log
}
struct TrafficRates { produced @0 :Float64; consumed @1 :Float64; consumedNearby @2 :Float64; replicated @3 :Float64; }
struct PeerLoadFigures { recent @0 :TrafficRates; average @1 :TrafficRates; storedBytes @2 :UInt64; }
struct NodeFigures { node @0 :Int32; load @1 :PeerLoadFigures; freeBytes @2 :UInt64; }
struct TopicFigures { topic @0 :Client.Uuid; load @1 :PeerLoadFigures; }
struct PartitionFigures { key @0 :PartitionKey; load @1 :PeerLoadFigures; tooHeavy @2 :Bool; }
struct PeerLoadReport { nodes @0 :List(NodeFigures); topics @1 :List(TopicFigures); partitions @2 :List(PartitionFigures); }
struct QuorumMember { node @0 :Int32; directory @1 :Client.Uuid; voter @2 :Bool; logEnd @3 :Int64; }

struct ReplicaFetch {
  key @0 :PartitionKey;
  epoch @1 :Int32;
  life @2 :Int64;
  from @3 :Int64;
  lastEpoch @4 :Int32;
  told @5 :Int64;
  bytesMax @6 :UInt32;
  toldStart @7 :Int64 = -1;
  removed @8 :Bool;
  number @9 :Int64;                # 0: of a release that does not number its fetches
  windowBytes @10 :UInt32;         # 0: one answer only
  toldLocalStart @11 :Int64;
  wantsRoom @12 :Bool;
}
struct ReplicaData {               # the batches stand behind the message
  key @0 :PartitionKey;
  epoch @1 :Int32;
  life @2 :Int64;
  from @3 :Int64;
  appendTime @4 :Int64;
  highWatermark @5 :Int64;
  logStart @6 :Int64;
  cleanedByAll @7 :Int64;
  purgedEnd @8 :Int64;
  lastStable @9 :Int64 = -1;
  mayUseReserve @10 :Bool;
  fetchNumber @11 :Int64;          # 0: of a release that does not say it
  staysParked @12 :Bool;
  consumerStable @13 :Int64 = -1;
  localStart @14 :Int64;           # 0: no record is evicted
  evictedTime @15 :Int64 = -1;
  tombstonesEnd @16 :Int64 = -1;
  unclassifiedEnd @17 :Int64;
}
struct EpochStart { epoch @0 :Int32; start @1 :Int64; }
struct ReplicaDiverged {           # the last markers stand behind the message
  key @0 :PartitionKey;
  epoch @1 :Int32;
  life @2 :Int64;
  lastEpoch @3 :Int32;
  end @4 :Int64;
  logStart @5 :Int64;
  producers @6 :Data;              # below logStart or localStart, as a producer snapshot
  localStart @7 :Int64;            # 0: no record is evicted
  evictedTime @8 :Int64 = -1;
  epochs @9 :List(EpochStart);     # that began below localStart
}
struct ReplicaRefused { key @0 :PartitionKey; epoch @1 :Int32; life @2 :Int64; why @3 :Client.Error; index @4 :Int64; }
struct ReplicaProgress {
  key @0 :PartitionKey;
  epoch @1 :Int32;
  life @2 :Int64;
  durableEnd @3 :Int64;
  logStart @4 :Int64 = -1;
  round @5 :Int64 = -1;
  compactedEnd @6 :Int64 = -1;
  hasConsumers @7 :Bool;
  localStart @8 :Int64;            # 0: no record is evicted
}
struct ReplicaConfirm { key @0 :PartitionKey; epoch @1 :Int32; life @2 :Int64; round @3 :Int64; }

struct TransactionMessage {
  participant @0 :PartitionKey;
  producer @1 :Int64;
  participantEpoch @2 :Int32;
  coordinatorEpoch @3 :Int32;
  what :union {
    grantRequest @4 :GrantRequest;
    markersCommitted @5 :Int64;    # the transaction number
    openInquiry @6 :OpenInquiry;
    abortRequest @7 :Int16;        # the producer's epoch
    grantAnswer @8 :GrantAnswer;
    writeMarkers @9 :List(Marker);
    unknownTransaction @10 :OpenInquiry;
  }
  outdated @11 :Bool;              # of abortRequest
}
struct Marker { producer @0 :Int64; epoch @1 :Int16; number @2 :Int64; commit @3 :Bool; }
struct GrantRequest {
  epoch @0 :Int16;
  adds @1 :Bool;
  token @2 :UInt64;
  index @3 :Int64;
  lastNumber @4 :Int64;
  origin @5 :Client.Origin;
  owner @6 :Text;
}
struct GrantAnswer { token @0 :UInt64; refusal @1 :Client.Error; number @2 :Int64; owed @3 :List(Marker); }
struct OpenInquiry { epoch @0 :Int16; first @1 :Int64; lastNumber @2 :Int64; }

struct QueueMessage {
  process @0 :UInt64;              # of the caller, as the id
  id @1 :UInt64;
  group @2 :Text;                  # of a call
  union {
    refused @3 :Client.Error;
    claim @4 :ClaimPartition;
    store @5 :StoreProgress;
    report @6 :ReportWorkers;
    configure @7 :ConfigureQueue;
    appendLetters @8 :PartitionKey; # the batch stands behind the message
    findBounds @9 :PartitionKey;
    claimed @10 :PartitionClaimed;
    checked @11 :ClaimsChecked;
    configured @12 :QueueConfigured;
    bounds @13 :PartitionBounds;
    countJobs @14 :CountJobs;      # these four at feature level 5
    checkKeys @15 :PartitionKey;
    jobCounts @16 :JobCounts;
    misplaced @17 :Int64;          # the offset of a record whose key belongs into another partition; -1: none
    findFloors @18 :FindFloors;    # these seven at feature level 6
    floors @19 :List(ReaderFloor);
    listLetters @20 :ListLetters;
    findRecordEpoch @21 :FindRecordEpoch;
    letters @22 :LettersListed;
    recordEpoch @23 :Int32;        # -1: the log has no such record
    findConfirmedBounds @24 :PartitionKey;
  }
}
struct ListLetters { partition @0 :PartitionKey; from @1 :Int64; }
struct ListedLetter { at @0 :Int64; topic @1 :Text; partition @2 :Int32; record @3 :Int64; series @4 :Int64; }
struct LettersListed { letters @0 :List(ListedLetter); next @1 :Int64; }
struct FindRecordEpoch { partition @0 :PartitionKey; record @1 :Int64; knownEpoch @2 :Int32; }
struct ClaimPartition { partition @0 :PartitionKey; epoch @1 :Int32; topicPartitions @2 :Int32; }
struct ClaimedProgress {
  partition @0 :PartitionKey;
  claim @1 :Int64;
  progress @2 :Data;               # as it lies in the offsets topic
}
struct StoreProgress { sequence @0 :Int64; partitions @1 :List(ClaimedProgress); }
struct ReportWorkers { node @0 :Int32; workers @1 :Int32; partitions @2 :List(ClaimedProgress); }
struct ConfigureQueue { changes @0 :List(Client.Setting); replace @1 :Bool; validateOnly @2 :Bool; caller @3 :LetterChooser; }
struct LetterChooser { principal @0 :Text; host @1 :Text; hasPassword @2 :Bool; } # at feature level 6
struct PartitionClaimed {
  claim @0 :Int64; settings @1 :List(Client.Setting); progress @2 :Data; addedLater @3 :Bool; chooser @4 :LetterChooser;
}
struct ClaimsChecked { ended @0 :List(Int64); settings @1 :List(Client.Setting); chooser @2 :LetterChooser; }
struct QueueConfigured { settings @0 :List(Client.Setting); topics @1 :List(Text); isConsumerGroup @2 :Bool; }
struct PartitionBounds { logStart @0 :Int64; highWatermark @1 :Int64; localStart @2 :Int64 = -1; }
struct FindFloors { coordinator @0 :Int32; partitions @1 :List(PartitionKey); }
struct ReaderFloor { partition @0 :PartitionKey; at @1 :Int64; reader @2 :Text; isQueue @3 :Bool; }
struct CountJobs {
  partition @0 :PartitionKey; cursorDue @1 :Int64; cursorOffset @2 :Int64; floor @3 :Int64; end @4 :Int64; committed @5 :Bool;
  pendingFrom @6 :Int64;
}
struct JobCounts {
  overdue @0 :Int64; scheduled @1 :Int64; unread @2 :Int64; nextDue @3 :Int64;
  firstOverdue @4 :Int64; firstPendingDue @5 :Int64; firstPendingOffset @6 :Int64;
}

# -- surveys of uploads ---

struct AskUploads { process @0 :UInt64; round @1 :UInt64; }
struct UploadProgress { partition @0 :PartitionKey; end @1 :Int64; uploaded @2 :Int64; }
struct UploadsTold { asked @0 :AskUploads; led @1 :List(UploadProgress); }
