using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Archive.Tests;

/// <summary>Fake nodes that share one log and have one leader. The archivers that run on them are real.</summary>
internal sealed class ArchivedCluster : IAsyncDisposable
{
    private readonly MemoryStore _store;
    private readonly TimeProvider _time;
    private readonly SeededRandom _random;
    private readonly SnapshotStore _snapshots = SnapshotStore.Open(new MemoryDisk(), Sample.Cluster, []);
    private readonly SortedDictionary<int, Member> _members = [];

    private readonly Dictionary<(int Node, ArchiveKeys? Keys), IReadOnlyList<string>> _checks = [];
    private readonly Dictionary<(int Node, GroupId Group), IReadOnlyList<string>> _promises = [];
    private readonly Dictionary<int, IReadOnlyList<string>> _probes = [];
    private readonly List<ArchivedCluster> _named = [];
    private readonly string _name = "";
    private readonly Group?[] _views = new Group?[3];
    private EntryId _snapshot;

    private ArchivedCluster(ArchivedCluster parent, GroupId id, string name, int leader)
    {
        (_store, _time, _random, _members, Id, _name) = (
            parent._store,
            parent._time,
            parent._random,
            parent._members,
            id,
            name
        );
        Lead(leader);
        Write();
    }

    internal ArchivedCluster(MemoryStore store, TimeProvider time, ulong seed, IEnumerable<StoredEntry>? copied = null)
    {
        (_store, _time, _random) = (store, time, new SeededRandom(seed));
        Log.AddRange(copied ?? []);
        Lead(0);
        for (int node = 0; node < 3; node++)
        {
            Start(node);
        }
    }

    internal GroupId Id { get; } = Sample.Group;

    /// <summary>Whether this named database has a tombstone.</summary>
    internal bool IsDeleted { get; set; }

    /// <summary>Whether this group's log can't be read on any node.</summary>
    internal bool IsStopped { get; set; }

    /// <summary>Whether this group can confirm its commit index.</summary>
    internal bool HasQuorum { get; set; } = true;

    /// <summary>All committed entries, starting at index 1.</summary>
    internal List<StoredEntry> Log { get; } = [];

    internal LogIndex Last => new((ulong)Log.Count);

    internal DateTimeOffset Now => _time.GetUtcNow();

    internal int Leader { get; private set; }

    internal Epoch Epoch { get; set; } = Sample.Epoch;

    /// <summary>The entry that switches to another SQLite library, or zero.</summary>
    internal LogIndex LibraryChange { get; set; }

    /// <summary>Whether new snapshots fail the structural check.</summary>
    internal bool IsDamaged { get; set; }

    /// <summary>The problems that the members report.</summary>
    internal string[] Troubles =>
        [.. Members.Select(static member => member.Archiver.Health.Trouble).Where(static text => text.Length > 0)];

    /// <summary>The retention period of the nodes that start from now on.</summary>
    internal TimeSpan Retention { get; set; } = ArchiverOptions.RetentionDefault;

    /// <summary>Whether the nodes that start from now on guard the encryption, which release 0.6.0 doesn't.</summary>
    internal bool GuardsEncryption { get; set; }

    internal ulong Term { get; private set; }

    internal IEnumerable<Member> Members => _members.Values;

    internal Member this[int node] => _members[node];

    public async ValueTask DisposeAsync()
    {
        foreach (int node in _members.Keys.ToArray())
        {
            await StopAsync(node);
        }
    }

    /// <summary>Adds a named database: another log on the same nodes, which needs no disposal.</summary>
    internal ArchivedCluster Create(string name, int leader)
    {
        _named.Add(new(this, Sample.NamedGroup(_named.Count), name, leader));
        return _named[^1];
    }

    /// <summary>Returns a node's replica of this named database.</summary>
    internal Group On(int node) => _views[node] ??= new(this, node);

    internal void Lead(int node)
    {
        (Leader, Term) = (node, Term + 1);
        Log.Add(StoredEntry.Born(new EntryId(new(Term), Last.Next), EntryKind.NoOp, default));
    }

    /// <summary>Appends many entries. They share one payload, to save memory.</summary>
    internal void WriteMany(int count, int length)
    {
        Write(length);
        for (int i = 1; i < count; i++)
        {
            Log.Add(StoredEntry.Born(new EntryId(new(Term), Last.Next), EntryKind.Command, Log[^1].Payload));
        }
    }

    internal void Write(int length = 20)
    {
        byte[] payload = new byte[18 + length];
        payload[0] = 1;
        BitConverter.TryWriteBytes(payload.AsSpan(2), (_time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks);
        BitConverter.TryWriteBytes(payload.AsSpan(10), _random.NextUInt64());
        Log.Add(StoredEntry.Born(new EntryId(new(Term), Last.Next), EntryKind.Command, payload));
    }

    /// <summary>Appends the switch to effects replication.</summary>
    internal void Switch(bool isNewCluster)
    {
        Fingerprint engine = new Engine(SqliteLibrary.Load(null), true, RuleSets.Newest).Fingerprint;
        byte[] command = SqlCommandCodec.EncodeSwitch(engine, isNewCluster);
        var final = new EffectsEncoder(new(Term, 1), default, default, 0, default, command, false, 1 << 20);
        byte[] payload = new byte[final.SizeOf(0)];
        final.Write(0, new(WriteForm.Command, (Now - DateTimeOffset.UnixEpoch).Ticks, 0, 0, 0, 0, 0), payload);
        Log.Add(StoredEntry.Born(new EntryId(new(Term), Last.Next), EntryKind.Command, payload));
    }

    /// <summary>Appends a command that skips the last entry.</summary>
    internal void SkipLast()
    {
        byte[] command = new SkipCommand(Last).Encode();
        byte[] payload = new byte[EntryEnvelope.SizeOf(WriteForm.SkipEntry, hasSession: false, command.Length)];
        long ticks = (Now - DateTimeOffset.UnixEpoch).Ticks;
        (default(EntryEnvelope) with { Form = WriteForm.SkipEntry, WallTicks = ticks }).Write(command, payload);
        Log.Add(StoredEntry.Born(new EntryId(new(Term), Last.Next), EntryKind.Command, payload));
    }

    internal void Start(int node, LogIndex start = default, MemoryStore? other = null, ArchiveKeys? keys = null)
    {
        var store = new WeakStore(other ?? _store, _time, new SeededRandom(_random.NextUInt64()));
        var needed = new LogRetentionFloor();
        var group = new Group(this, node) { Start = start };
        var place = new ArchiveLocation(new DiagnosingStore(store), Sample.Cluster, keys ?? ArchiveKeys.None);
        EncryptionGuard? guard = GuardsEncryption ? new(place, Sample.Group, new(null, "note", ""), _time) : null;
        var archiver = new ClusterArchiver(
            guard is null ? place : new(guard, place.Cluster, place.Keys),
            new NodeId((ulong)node + 1),
            () => [group, .. _named.Where(static each => !each.IsDeleted).Select(each => each.On(node))],
            needed,
            new ArchiverOptions
            {
                LoadChecks = _ => _checks.GetValueOrDefault((node, keys)) ?? [],
                SaveChecks = (_, lines) => _checks[(node, keys)] = lines,
                LoadPromise = id => _promises.GetValueOrDefault((node, id)) ?? [],
                SavePromise = (id, lines) => _promises[(node, id)] = lines,
                LoadProbes = _ => _probes.GetValueOrDefault(node) ?? [],
                SaveProbes = (_, lines) => _probes[node] = lines,
                Retention = Retention,
                Encryption = guard,
                Databases = new(
                    id => _named.Find(each => each.Id == id) is { } named ? (named._name, null) : null,
                    id => _named.Exists(each => each.Id == id && each.IsDeleted)
                )
                {
                    WasUsed = () => _named.Count > 0,
                },
            },
            _time
        );
        _members.Add(node, new Member(store, needed, group, archiver) { Guard = guard });
    }

    internal async Task StopAsync(int node)
    {
        Member member = _members[node];
        _members.Remove(node);
        await member.Archiver.DisposeAsync();
    }

    /// <summary>Returns what a node without keys has saved about the objects that it verified.</summary>
    internal IReadOnlyList<string> ChecksOf(int node) => _checks[(node, null)];

    internal async Task RestartAsync(int node, MemoryStore? other = null, ArchiveKeys? keys = null)
    {
        LogIndex start = _members[node].Group.Start;
        await StopAsync(node);
        Start(node, start, other, keys);
    }

    /// <summary>Compacts a node's log as far as the archiver allows, as after a snapshot.</summary>
    internal void Cut(int node)
    {
        Member member = _members[node];
        member.Group.Start = LogIndex.Max(member.Group.Start, LogIndex.Min(Last, member.Needed.Above(Sample.Group)));
    }

    internal void SetMood(StoreMood mood)
    {
        foreach (Member member in _members.Values)
        {
            member.Store.Mood = mood;
        }
    }

    internal sealed record Member(WeakStore Store, LogRetentionFloor Needed, Group Group, ClusterArchiver Archiver)
    {
        internal EncryptionGuard? Guard { get; init; }

        internal RestorableState? Restorable => Archiver.FindRestorable(Group);

        internal HistoryAudit History => Archiver.FindHistory(Group);
    }

    internal sealed class Group(ArchivedCluster cluster, int node) : IArchivedGroup
    {
        public GroupId Id => cluster.Id;

        public Epoch Epoch => cluster.Epoch;

        public bool IsLeader => cluster.Leader == node;

        public int BaseRank => cluster._members.Keys.OrderBy(each => each == cluster.Leader).ToList().IndexOf(node);

        internal LogIndex Start { get; set; }

        public string? Damage { get; set; }

        public Task<SnapshotReader?> OpenSnapshotAsync() =>
            Task.FromResult(cluster._snapshot == default ? null : cluster._snapshots.Open(Id, cluster._snapshot));

        public bool ChangesLibrary(in StoredEntry entry) => entry.Id.Index == cluster.LibraryChange;

        public Task<EntryPage> ReadAsync(LogIndex first, int bytesMax, CancellationToken cancellation)
        {
            if (cluster.IsStopped)
            {
                throw new RejectedException(RejectReason.Stopping, "The group has stopped.");
            }

            if (first <= Start || first > cluster.Last)
            {
                return Task.FromResult(new EntryPage([], cluster.Last, IsCut: first <= Start));
            }

            var page = new List<StoredEntry>();
            int bytes = 0;
            foreach (StoredEntry entry in cluster.Log.Skip((int)first.Value - 1))
            {
                bytes += entry.Payload.Length;
                if (page.Count > 0 && bytes > bytesMax)
                {
                    break;
                }

                page.Add(entry);
            }

            return Task.FromResult(new EntryPage(page, cluster.Last, IsCut: false));
        }

        public Task<LogIndex> FindStartAsync(CancellationToken cancellation) => Task.FromResult(Start);

        public async Task<LogIndex> ConfirmAsync(CancellationToken cancellation)
        {
            await (
                cluster.HasQuorum
                    ? Task.CompletedTask
                    : Task.Delay(Timeout.InfiniteTimeSpan, cluster._time, cancellation)
            );
            return cluster.Last;
        }

        public Task<SnapshotReader?> TakeSnapshotAsync(CancellationToken cancellation)
        {
            EntryId last = cluster.Log[^1].Id;
            if (last != cluster._snapshot)
            {
                cluster._snapshot = last;
                using SnapshotWriter writer = cluster._snapshots.Create(Id, new(last, Membership.Of(1), new(1)));

                // The system state starts with a version and the log time.
                byte[] head = new byte[12];
                DateTimeOffset? time = cluster.Log.Max(static entry => EntryText.TimeOf(entry.Kind, entry.Payload));
                BitConverter.TryWriteBytes(head.AsSpan(4), (time - DateTimeOffset.UnixEpoch)?.Ticks ?? 0);
                writer.Write(cluster.IsDamaged ? DamagedStart() : head);
                writer.Write(Sample.Bytes(1000, seed: 1));
                writer.Complete();
            }

            return Task.FromResult<SnapshotReader?>(cluster._snapshots.Open(Id, last));
        }

        private static byte[] DamagedStart()
        {
            var state = new SystemState();
            state.Executions.Last = new(1, 1);
            return [.. state.Encode(), .. new EffectsImageHeader(1, 0, new(1, 1), IsDamaged: true).Encode()];
        }
    }
}
