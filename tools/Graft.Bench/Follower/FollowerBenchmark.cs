using System.Diagnostics;
using Graft.Bench.Wire;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft.Bench.Follower;

/// <summary>A production follower that is fed a leader's frames, one append at a time.</summary>
/// <remarks>
/// Everything but the sockets is real: frames are decoded, entries are verified, the group's actor runs on the thread
/// pool, the log writes and syncs on its own thread, and the applier feeds a state machine that doesn't allocate. Each
/// append is sent after the previous one is acknowledged, and commits it. This is the worst case for actor turns per
/// append. The state machine may lag by two appends at most, because a backlog would enlarge the buffer pools, and the
/// allocations would then depend on how the threads are scheduled.
/// </remarks>
internal sealed class FollowerBenchmark : IPeers, IAsyncDisposable
{
    internal const int PayloadBytes = 256;

    /// <summary>
    /// The number of entries after which the log is compacted. A quarter of the default, so that compaction happens
    /// during the measurement.
    /// </summary>
    internal const int SnapshotEntries = 65_536;

    private static readonly GroupId Group = new(1);
    private static readonly Term Term = new(3);
    private static readonly MessageEnds Ends = new(new ClusterId(1), new NodeId(1), new NodeId(2), new Incarnation(1));
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly NodeRuntime _runtime;
    private readonly GroupActor _actor;
    private readonly CountingMachine _machine;
    private readonly Outbox _outbox = new(64 << 20, TimeProvider.System);
    private readonly BlockPool _pool = new();
    private readonly List<PeerMessage> _decoded = [];
    private readonly System.Collections.Concurrent.ConcurrentQueue<WireMessage> _messages = new();
    private readonly AutoResetEvent _acknowledged = new(initialState: false);
    private readonly AutoResetEvent _applied = new(initialState: false);
    private readonly byte[] _payload = new byte[PayloadBytes];
    private WireEntry[] _entries = [];
    private EntryId _last;
    private ulong _sequence;
    private ulong _matched;

    // The total size of the commands sent so far, and the same without the latest append.
    private long _sentBytes;
    private long _earlierBytes;

    /// <param name="directory">An empty directory for the log.</param>
    internal FollowerBenchmark(string directory)
    {
        _machine = new CountingMachine(_applied);
        byte[] command = new byte[PayloadBytes - EntryEnvelope.SizeOf(WriteForm.Command, hasSession: false, 0)];
        new EntryEnvelope(WriteForm.Command, 1, 2, 0, 0, 0, 0).Write(command, _payload);
        var seams = new NodeSeams
        {
            Disk = new FileDisk(directory),
            Time = SuspendAwareTime.Instance,
            Network = new SocketNetwork(),
            Seed = 1,
        };
        _runtime = NodeRuntime.Open(
            seams,
            new NodeIdentity(Ends.Cluster, Ends.To),
            "./bench follower",
            segmentBytes: 16 << 20
        );

        // Use a long election timeout: there are no heartbeats, and no messages at all between measurements.
        var settings = new GroupSettings { SnapshotLogBytes = SnapshotEntries * PayloadBytes };
        var setup = new GroupSetup
        {
            Machine = _machine,
            Settings = settings,
            ElectionTimeout = TimeSpan.FromMinutes(10),
        };
        _runtime.Start(this, group => group == Group ? setup : null);
        _actor = _runtime.FindOrCreate(Group)!;

        var members = Membership.Of([new Member(Ends.From, MemberRole.Voter), new Member(Ends.To, MemberRole.Voter)]);
        byte[] encoded = new byte[MembershipCodec.GetSize(members)];
        MembershipCodec.Write(members, encoded);
        Append([Entry(EntryKind.Membership, encoded, 1)], members);
    }

    /// <summary>Measures a series of appends, each acknowledged before the next is sent.</summary>
    /// <param name="entries">The number of entries per append.</param>
    /// <param name="appends">The number of appends.</param>
    internal FollowerReport.Row Measure(int entries, int appends)
    {
        _entries = new WireEntry[entries];
        long appendBytes =
            (long)entries * (PayloadBytes - EntryEnvelope.SizeOf(WriteForm.Command, hasSession: false, 0));
        ulong first = _last.Index.Value;
        long start = Stopwatch.GetTimestamp();
        long allocated = GC.GetTotalAllocatedBytes(precise: true);
        for (int append = 0; append < appends; append++)
        {
            for (int i = 0; i < entries; i++)
            {
                _entries[i] = Entry(EntryKind.Command, _payload, i + 1);
            }

            Append(_entries, null);

            // All but the last two appends are certainly committed, but may not be applied yet, because
            // acknowledgements wait only for the log.
            WaitUntilApplied(_earlierBytes);
            (_earlierBytes, _sentBytes) = (_sentBytes, _sentBytes + appendBytes);
        }

        TimeSpan elapsed = Stopwatch.GetElapsedTime(start);
        allocated = GC.GetTotalAllocatedBytes(precise: true) - allocated;
        double count = _last.Index.Value - first;
        return new FollowerReport.Row(entries, appends, count / elapsed.TotalSeconds, (double)allocated / appends);
    }

    bool IPeers.Send(GroupId group, in Message message, ReadOnlySpan<StoredEntry> entries)
    {
        if (message is { Kind: MessageKind.AppendEntriesReply, IsGranted: true })
        {
            Volatile.Write(ref _matched, message.Last.Value);
            _acknowledged.Set();
        }

        return true;
    }

    Instant IPeers.HeardAt(NodeId node) => Instant.DistantPast;

    Incarnation IPeers.IncarnationOf(NodeId node) => Ends.FromIncarnation;

    void IPeers.FetchSnapshot(GroupActor group, Snapshot snapshot, NodeId from) =>
        throw new InvalidOperationException("This benchmark never sends snapshots.");

    void IPeers.AbandonSnapshot(GroupId group, EntryId last) { }

    public async ValueTask DisposeAsync()
    {
        await _runtime.StopAsync();
        _acknowledged.Dispose();
        _applied.Dispose();
    }

    private void WaitUntilApplied(long bytes)
    {
        while (_machine.Bytes < bytes)
        {
            if (!_applied.WaitOne(Timeout))
            {
                throw new BenchmarkFailedException("Timed out waiting for the committed entries to be applied.");
            }
        }
    }

    private WireEntry Entry(EntryKind kind, ReadOnlyMemory<byte> payload, int place) =>
        new(
            (byte)kind,
            EntryChecksum.Of(new EntryId(Term, _last.Index + (ulong)place), kind, payload.Span),
            false,
            payload
        );

    private void Append(ReadOnlySpan<WireEntry> entries, Membership? membership)
    {
        LogIndex last = _last.Index + (ulong)entries.Length;
        var message = new Message
        {
            Kind = MessageKind.AppendEntries,
            Cluster = Ends.Cluster,
            From = Ends.From,
            To = Ends.To,
            FromIncarnation = Ends.FromIncarnation,
            ToIncarnation = _runtime.Incarnation,
            Term = Term,
            Entry = _last,
            Last = last,
            EntriesTerm = Term,
            Commit = _last.Index,
            Round = 1,
            Sequence = ++_sequence,
            Bytes = entries.Length * (long)PayloadBytes,
            Membership = membership,
        };
        WireFrames.Require(_outbox.TryAddMessage(Group, message, entries, Ends));
        WireFrames.Require(_outbox.TryTake(out ReadOnlyMemory<byte> frames, out _));
        WireFrames.Decode(frames.Span, Ends, _pool, _decoded);
        _outbox.EndWrite();
        foreach (PeerMessage decoded in _decoded)
        {
            _actor.Receive(
                WireMessage.Take(decoded, _messages, _runtime.EntryBytesMax)
                    ?? throw new BenchmarkFailedException("An entry failed verification after it was decoded.")
            );
        }

        _decoded.Clear();
        _last = new EntryId(Term, last);
        while (Volatile.Read(ref _matched) < last.Value)
        {
            if (!_acknowledged.WaitOne(Timeout))
            {
                throw new BenchmarkFailedException(
                    $"The follower didn't acknowledge entry {last} within {Timeout.TotalSeconds:0} s. "
                        + $"Status of the node's failure task: {_runtime.Failed.Status}."
                );
            }
        }
    }
}
