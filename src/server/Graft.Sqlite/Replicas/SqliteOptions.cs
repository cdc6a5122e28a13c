using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>Options for storing a replicated database on this node.</summary>
public sealed record SqliteOptions
{
    /// <summary>
    /// Gets the data directory, which is created if missing. The directory must be on a local disk and used only by
    /// this node. Each group has its own subdirectory.
    /// </summary>
    public required string Directory { get; init; }

    /// <summary>
    /// Gets the SQLite library to use, as a path or a name that the system loader resolves; null for the bundled
    /// library. Every node must use the same version.
    /// </summary>
    public string? Library { get; init; }

    /// <summary>
    /// Gets the native extensions that this node has. They are loaded and checked in this process when the state
    /// machine is created. SQL can use those that <see cref="SqliteDatabase.SetExtensionsAsync"/> has enabled.
    /// </summary>
    public IReadOnlyList<SqliteExtension> Extensions { get; init; } = [];

    /// <summary>
    /// Gets whether a new cluster enforces foreign keys. The default is true. If this is not set, the node uses the
    /// value that its cluster has agreed on. A different value takes effect once all members have been started with it.
    /// </summary>
    public bool ForeignKeys
    {
        get => ExplicitForeignKeys ?? true;
        init => ExplicitForeignKeys = value;
    }

    /// <summary>
    /// Gets the time zone that SQL uses for local time, if the cluster has not agreed on one yet. If no node sets one,
    /// the cluster uses UTC. Use <see cref="SqliteDatabase.SetTimeZoneAsync"/> to change the time zone later.
    /// </summary>
    public SqlTimeZone? TimeZone { get; init; }

    /// <summary>
    /// Gets the replication mode, which is always <see cref="ReplicationMode.Effects"/>. For
    /// <see cref="ReplicationMode.Statements"/>, a node that has data logs a warning, and a new node doesn't start.
    /// </summary>
    public ReplicationMode Replication { get; init; } = ReplicationMode.Effects;

    /// <summary>Gets the maximum number of concurrent queries. Further queries wait. Must be positive.</summary>
    public int ReadersMax { get; init; } = 16;

    /// <summary>
    /// Gets the WAL size in bytes at which the WAL is checkpointed into the database. Must be positive. The WAL can
    /// grow larger while a query reads an old snapshot. At four times this size, new queries wait briefly and queries
    /// that have run for a second are interrupted. Under effects replication, the page store's journal is flushed at
    /// this size, and is copied into the database at four times this size.
    /// </summary>
    public long WalBytesMax { get; init; } = 16 * 1024 * 1024;

    /// <summary>
    /// Gets the total size in bytes of the temporary files that queries may use, for example for sorting. Must be
    /// positive. One client's queries may use at most half. Temporary files also leave 48 MiB of the disk free, or a
    /// tenth of the disk if that is less.
    /// </summary>
    public long TemporaryBytesMax { get; init; } = 4L << 30;

    /// <summary>
    /// Gets the rate in bytes per second at which the database is read when nodes compare their states, or
    /// under effects replication, when its pages are verified in the background. Must be positive.
    /// </summary>
    public long DigestBytesPerSecond { get; init; } = 32 * 1024 * 1024;

    /// <summary>
    /// Gets the memory budget for this database in bytes, at least 512 MiB; null for none. SQLite may allocate up to a
    /// third of it for all queries, transactions and uncommitted writes, and a statement that needs more fails. The
    /// node then loads a private copy of the SQLite library, so the application's own use of SQLite is unaffected.
    /// </summary>
    public long? MemoryBytes { get; init; }

    /// <summary>Gets the clock that times queries; null for the system clock.</summary>
    public TimeProvider? Time { get; init; }

    /// <summary>The value that <see cref="ForeignKeys"/> was explicitly set to; null if it was not set.</summary>
    internal bool? ExplicitForeignKeys { get; private init; }

    /// <summary>
    /// The disk for the files, used exclusively by one group. If null, the files are stored in <see cref="Directory"/>.
    /// Otherwise that directory appears only in messages.
    /// </summary>
    internal IDisk? Disk { get; init; }

    /// <summary>
    /// Called when <see cref="Disk"/> has no space for a write. Returns whether to retry. If null, the write fails.
    /// Writes to the real disk always wait for space.
    /// </summary>
    internal Func<bool>? OnDiskFull { get; init; }

    /// <summary>
    /// Returns the free bytes on the disk of <see cref="Directory"/>; null to query the operating system.
    /// </summary>
    internal Func<long>? FreeBytes { get; init; }

    /// <summary>The disk space that a query or a transaction may keep the page store from freeing.</summary>
    internal long RetainedBytesMax { get; init; } = 1 << 30;

    /// <summary>
    /// The settings of a new database. A simulation's single thread can't enforce a time limit, and its checks expect
    /// only the clients' writes.
    /// </summary>
    internal ClusterSettings InitialSettings
    {
        get =>
            field
            ?? (
                Inline
                    ? ClusterSettings
                        .Initial.With(ClusterSetting.WriteTimeLimit, TimeSpan.Zero)
                        .With(ClusterSetting.OptimizeInterval, TimeSpan.Zero)
                    : ClusterSettings.Initial
            );
        init;
    }

    /// <summary>Replaces <see cref="MemoryBytes"/> with a budget that the owner also uses for other work.</summary>
    internal SqliteMemory? Memory { get; init; }

    /// <summary>Whether a node hosts this database as a named one. False in a replay.</summary>
    internal bool IsNamed { get; init; }

    /// <summary>The limits that this database shares with the node's others; null if it is the only one.</summary>
    internal NodeBudgets? Budgets { get; init; }

    /// <summary>Observes the writes of a replay; null on a node.</summary>
    internal IWriterObserver? Observer { get; init; }

    /// <summary>Fault injection for tests: called before the settings are loaded from pages, and may throw.</summary>
    internal Action? InjectSettingsFault { get; init; }

    /// <summary>The rule set that this node offers. Tests set an older one to emulate an earlier release.</summary>
    internal SqlRules Rules { get; init; } = RuleSets.Newest;

    /// <summary>For tests: makes a new database replicate statements under this rule set, like an old one.</summary>
    internal SqlRules? StatementRules { get; init; }

    /// <summary>For tests: whether an old database is converted only on request.</summary>
    internal bool HoldsConversion { get; init; }

    /// <summary>
    /// Whether to maintain <see cref="SqliteStateMachine.IsRebuilding"/>. The owner must then call
    /// <see cref="SqliteStateMachine.EndRebuild"/>.
    /// </summary>
    internal bool TracksRebuild { get; init; }

    /// <summary>
    /// Whether all work runs on the caller's thread, for single-threaded simulations. Deeply nested schemas may then
    /// overflow the stack.
    /// </summary>
    internal bool Inline { get; init; }

    /// <summary>Whether statement statistics are recorded even in a simulation, for tests that count work.</summary>
    internal bool CountsStatements { get; init; }

#pragma warning disable RS0030 // The only fallback to the system clock.
    /// <summary>The clock in use.</summary>
    internal TimeProvider Clock => Time ?? TimeProvider.System;
#pragma warning restore RS0030

    /// <summary>Returns why <see cref="Replication"/> is invalid; null if it is valid.</summary>
    internal string? FindReplicationProblem() =>
        ReplicationModeNames.FindProblem(Replication, nameof(Replication), () =>
            System.IO.Directory.Exists(Directory) && System.IO.Directory.EnumerateDirectories(Directory).Any()
        );

    internal NodeBudgets CreateBudgets() =>
        new(Memory ?? (MemoryBytes is { } bytes ? new SqliteMemory(new(bytes)) : null), Clock, ReadersMax);
}
