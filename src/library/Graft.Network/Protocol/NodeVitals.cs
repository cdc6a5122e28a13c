using System.Text;

namespace Graft.Network;

/// <summary>
/// A node's health report, the response to <see cref="CallMethod.Vitals"/>: local information that is of interest to
/// operators.
/// </summary>
/// <remarks>
/// <code>
/// per field, in any order: number u8 · below 128: value varint; from 128 on: length u16, UTF-8
/// </code>
/// Null values are omitted and readers skip unknown fields, because nodes are queried during rolling upgrades.
/// </remarks>
public sealed record NodeVitals
{
    private const byte FirstText = 128;
    private const byte PriorityField = 100;
    private const byte PriorityObstacleField = FirstText + PriorityField;
    private const byte DiskGrowthField = 101;
    private const byte DiskLowField = 102;
    private const byte DiskHoldersField = FirstText + DiskGrowthField;
    private const int NumberBytesMax = 1 + WireWriter.VarintBytesMax;

    // Long enough for any message that we produce.
    private const int TextBytesMax = 4096;

    private static readonly DateTimeOffset Latest = DateTimeOffset.MaxValue.AddDays(-1);

    /// <summary>The node's name, or empty for an unnamed node.</summary>
    public string Name { get; init; } = "";

    /// <summary>The version of Graft that the node runs, or empty if not reported.</summary>
    public string Version { get; init; } = "";

    /// <summary>
    /// Why the node has stopped applying writes, or which nodes' data have diverged. Empty if the node is healthy.
    /// </summary>
    public string Trouble { get; init; } = "";

    /// <summary>
    /// Whether the node has stopped applying writes. Also false if the node's version does not report this.
    /// </summary>
    public bool IsHalted { get; init; }

    /// <summary>
    /// A notice about the node's SQLite library, for example that the node is waiting for other nodes to be upgraded.
    /// Empty if there is none.
    /// </summary>
    public string Library { get; init; } = "";

    /// <summary>
    /// The time zone that SQL uses for local time, such as <c>Europe/Berlin</c>. Empty if the cluster cannot agree on a
    /// time zone yet, or does not run SQL.
    /// </summary>
    public string TimeZone { get; init; } = "";

    /// <summary>A warning that another cluster uses one of this cluster's addresses. Empty if none does.</summary>
    public string AddressConflict { get; init; } = "";

    /// <summary>
    /// A warning that the configured join addresses lead to a different cluster than the one in this node's data
    /// directory. Empty if the clusters match.
    /// </summary>
    public string OtherCluster { get; init; } = "";

    /// <summary>
    /// The tables with the most transaction conflicts and their counts, such as <c>todo 3, person 1</c>. Empty if there
    /// were no conflicts.
    /// </summary>
    public string ConflictTables { get; init; } = "";

    /// <summary>
    /// The location of the node's archive. Empty if the node has none or its version does not report this.
    /// </summary>
    internal string Archive { get; init; } = "";

    /// <summary>Why the node cannot use the archive, and how to fix the problem. Empty if the archive works.</summary>
    internal string ArchiveTrouble { get; init; } = "";

    /// <summary>
    /// The name of the unmodified application that the node runs as leader. Empty if there is none.
    /// </summary>
    internal string Program { get; init; } = "";

    /// <summary>Notices about the application and its files, one per line.</summary>
    internal string ProgramNotes { get; init; } = "";

    /// <summary>Whether the application is running on this machine. Null if the node has no application.</summary>
    internal bool? IsProgramUp { get; init; }

    /// <summary>Not null if the report describes an application's files on this machine.</summary>
    internal bool? HasProgramFile { get; init; }

    /// <summary>
    /// The cluster setting <c>drop-table-cascade</c>, or null if the cluster doesn't have that setting yet.
    /// </summary>
    internal bool? DropTableCascade { get; init; }

    /// <summary>
    /// Whether the node's database replicates effects instead of statements. Null if the node has no SQL database, or
    /// if its version supports only statements.
    /// </summary>
    internal bool? ReplicatesEffects { get; init; }

    /// <summary>The replicated durations, as <c>name=milliseconds</c> pairs. Empty if they are unsupported.</summary>
    internal string ClusterSettings { get; init; } = "";

    /// <summary>Structural damage that is in the database on all nodes. Empty if none is known.</summary>
    internal string Damage { get; init; } = "";

    /// <summary>The damage that the node has repaired in the last day. Empty if there was none.</summary>
    internal string Repair { get; init; } = "";

    /// <summary>Why this node can't execute writes. Empty if there is no such problem.</summary>
    internal string ExecutorProblem { get; init; } = "";

    /// <summary>Why the node has recently refused a write that had crashed it. Empty if it has refused none.</summary>
    internal string RefusedCommand { get; init; } = "";

    /// <summary>
    /// The names of the databases that the application was started with, separated by slashes. Each name is prefixed
    /// with <c>+</c> if this machine has the file, and with <c>-</c> otherwise.
    /// </summary>
    internal string ProgramDatabases { get; init; } = "";

    /// <summary>The webhooks that need an operator's attention, with the reasons. Empty if there are none.</summary>
    internal string WebhookTrouble { get; init; } = "";

    /// <summary>How long row changes are retained. Null if row changes are off.</summary>
    internal TimeSpan? ChangesAgeMax { get; init; }

    /// <summary>The limit on the size of the retained row changes. Null if row changes are off.</summary>
    internal long? ChangesBytesMax { get; init; }

    /// <summary>The size of the retained row changes.</summary>
    internal long? ChangesBytes { get; init; }

    /// <summary>The number of webhooks.</summary>
    internal long? Webhooks { get; init; }

    /// <summary>The number of webhooks whose host this node may not call.</summary>
    internal long? WebhooksNotAllowed { get; init; }

    /// <summary>Whether the node rejects writes for lack of disk space.</summary>
    internal bool IsDiskFull { get; init; }

    /// <summary>The sequence number of the application's last run on this machine.</summary>
    internal long? ProgramLastRun { get; init; }

    /// <summary>How many database files on this machine have contents that the cluster may lack.</summary>
    internal long? ProgramUnreplicatedFiles { get; init; }

    /// <summary>The newest version of the page group's commands that the node can apply.</summary>
    internal long? ProgramRules { get; init; }

    /// <summary>The application's state on this machine. Null if there is no application.</summary>
    internal ProgramState? ProgramState { get; init; }

    /// <summary>How many times the application has failed on this machine since the node started.</summary>
    internal long? ProgramRestarts { get; init; }

    /// <summary>The number of consecutive failures on this machine. A stable run resets the count.</summary>
    internal long? ProgramFailures { get; init; }

    /// <summary>The time since the application's last failure on this machine, or null if there was none.</summary>
    internal TimeSpan? ProgramFailedAgo { get; init; }

    /// <summary>The reason for that failure. Never contains the application's output, which may be secret.</summary>
    internal string ProgramFailure { get; init; } = "";

    /// <summary>The replicated directories, in the format of <see cref="ProgramDatabases"/>.</summary>
    internal string ProgramRoots { get; init; } = "";

    /// <summary>The size of the changes to replicated directories that aren't in the log yet.</summary>
    internal long? ProgramPendingBytes { get; init; }

    /// <summary>The time since the latest maintenance run began on this machine, or null if there was none.</summary>
    internal TimeSpan? ProgramMaintainedAgo { get; init; }

    /// <summary>Why the application's files can't be replicated, and what to do. Empty if they can.</summary>
    internal string ProgramFileProblem { get; init; } = "";

    /// <summary>The node's leader priority. Zero by default, and for versions without priorities.</summary>
    internal long LeaderPriority { get; init; }

    /// <summary>
    /// Why the node hasn't taken over from a leader that has a lower priority, as a clause. Empty if there is no such
    /// leader.
    /// </summary>
    internal string LeaderPriorityObstacle { get; init; } = "";

    /// <summary>Whether the node has an open transaction, or a write or query that has run for a second.</summary>
    internal bool HasActivity { get; init; }

    /// <summary>Whether the node is executing a write as the leader, or is still sending its effects.</summary>
    internal bool IsExecuting { get; init; }

    /// <summary>The ID of a request that has kept other writes waiting for seconds. Empty if there is none.</summary>
    internal string BlockingWork { get; init; } = "";

    /// <summary>The number of holders from which this node has taken the write lock as the leader.</summary>
    internal long? WriteLockYields { get; init; }

    /// <summary>The facts that only health rules read.</summary>
    internal FactSet Facts { get; init; } = FactSet.Empty;

    /// <summary>The node's wall-clock time.</summary>
    public DateTimeOffset? Clock { get; init; }

    /// <summary>The available space on the data disk, in bytes.</summary>
    public long? DiskFree { get; init; }

    /// <summary>The size of the data disk, in bytes.</summary>
    public long? DiskSize { get; init; }

    /// <summary>How much data can be added before the disk counts as full.</summary>
    internal long? DiskGrowth { get; init; }

    /// <summary>Whether that is less than a tenth of the data.</summary>
    internal bool IsDiskLow { get; init; }

    /// <summary>What uses the disk, such as <c>data 90 MB, log 67 MB</c>.</summary>
    internal string DiskHolders { get; init; } = "";

    /// <summary>The size of the database files, in bytes.</summary>
    public long? DatabaseBytes { get; init; }

    /// <summary>The size of the log, in bytes.</summary>
    public long? LogBytes { get; init; }

    /// <summary>The period over which <see cref="Commits"/> and the latencies were measured.</summary>
    public TimeSpan? Window { get; init; }

    /// <summary>The number of writes that this node committed as leader.</summary>
    public long? Commits { get; init; }

    /// <summary>The median commit latency, or null if there were no commits.</summary>
    public TimeSpan? CommitMedian { get; init; }

    /// <summary>The 99th percentile of commit latency, or null if there were no commits.</summary>
    public TimeSpan? CommitSlow { get; init; }

    /// <summary>The 99th percentile of log fsync latency, or null if there were no fsyncs.</summary>
    public TimeSpan? FlushSlow { get; init; }

    /// <summary>When the node last served a full database backup or was notified of one, or null if never.</summary>
    public DateTimeOffset? BackupAt { get; init; }

    /// <summary>
    /// The number of full copies of the latest writes that are missing because a witness is standing in for a member.
    /// Null if the node is not the leader.
    /// </summary>
    public long? MissingCopies { get; init; }

    /// <summary>The number of full copies of the latest writes, if some are missing.</summary>
    public long? FullCopies { get; init; }

    /// <summary>When the node's certificate or its trusted certificate authority expires. Null without TLS.</summary>
    public DateTimeOffset? CertificateExpires { get; init; }

    /// <summary>
    /// The number of interactive transactions open on the node. Null if the node does not support interactive
    /// transactions.
    /// </summary>
    public long? OpenTransactions { get; init; }

    /// <summary>The age of the oldest open transaction.</summary>
    public TimeSpan? OldestTransaction { get; init; }

    /// <summary>The number of database bytes retained outside the database file for open transactions.</summary>
    public long? TransactionBytes { get; init; }

    /// <summary>The number of interactive transactions that the node has committed since startup.</summary>
    public long? TransactionsCommitted { get; init; }

    /// <summary>The number of interactive transactions that failed to commit because of a conflict.</summary>
    public long? TransactionConflicts { get; init; }

    /// <summary>When the archive became unusable, or null if the archive works.</summary>
    internal DateTimeOffset? ArchiveTroubleSince { get; init; }

    /// <summary>
    /// The age of the oldest write that is not yet archived. Null if the node is not the leader or has no archive.
    /// </summary>
    internal TimeSpan? ArchiveBehind { get; init; }

    /// <summary>What the node has verified. Null if the node has no archive or its version does not verify.</summary>
    internal ArchiveReadBack? ArchiveReadBack { get; init; }

    /// <summary>The newest restore point that the node has verified, or null if there is none.</summary>
    internal long? ArchiveEntry { get; init; }

    /// <summary>The time from which the log up to <see cref="ArchiveEntry"/> is unbroken.</summary>
    internal DateTimeOffset? ArchiveSince { get; init; }

    /// <summary>The time of <see cref="ArchiveEntry"/>.</summary>
    internal DateTimeOffset? ArchiveUntil { get; init; }

    /// <summary>The age of the oldest write after <see cref="ArchiveEntry"/>, or zero if there is none.</summary>
    internal TimeSpan? ArchiveLag { get; init; }

    /// <summary>Whether the node is a witness. Also false if the node's version does not report this.</summary>
    internal bool IsWitness { get; init; }

    /// <summary>
    /// Whether only one node has a full copy of the latest writes. Null if the node is not the leader.
    /// </summary>
    public bool? IsSingleCopy => MissingCopies is { } missing ? missing > 0 && FullCopies <= 1 : null;

    /// <summary>Serializes the report to its wire format.</summary>
    public byte[] Encode()
    {
        string[] all =
        [
            Name,
            Version,
            Trouble,
            Library,
            TimeZone,
            AddressConflict,
            OtherCluster,
            ConflictTables,
            Archive,
            ArchiveTrouble,
            Program,
            ProgramNotes,
            ProgramDatabases,
            Damage,
            ExecutorProblem,
            RefusedCommand,
            WebhookTrouble,
            ProgramFailure,
            ProgramRoots,
            ProgramFileProblem,
            ClusterSettings,
            Repair,
            BlockingWork,
        ];
        byte[][] texts = [.. all.Select(static text => Encoding.UTF8.GetBytes(text))];
        long?[] numbers =
        [
            Clock?.UtcTicks,
            DiskFree,
            DiskSize,
            DatabaseBytes,
            LogBytes,
            Window?.Ticks,
            Commits,
            CommitMedian?.Ticks,
            CommitSlow?.Ticks,
            FlushSlow?.Ticks,
            BackupAt?.UtcTicks,
            IsHalted ? 1 : null,
            MissingCopies,
            FullCopies,
            CertificateExpires?.UtcTicks,
            OpenTransactions,
            OldestTransaction?.Ticks,
            TransactionBytes,
            TransactionsCommitted,
            TransactionConflicts,
            ArchiveTroubleSince?.UtcTicks,
            ArchiveBehind?.Ticks,
            Number(HasProgramFile),
            Number(IsProgramUp),
            Number(DropTableCascade),
            ProgramLastRun,
            ProgramUnreplicatedFiles,
            (long?)ArchiveReadBack,
            ArchiveEntry,
            ArchiveSince?.UtcTicks,
            ArchiveUntil?.UtcTicks,
            ArchiveLag?.Ticks,
            IsWitness ? 1 : null,
            Number(ReplicatesEffects),
            ChangesAgeMax?.Ticks,
            ChangesBytesMax,
            ChangesBytes,
            Webhooks,
            WebhooksNotAllowed,
            ProgramRules,
            (long?)ProgramState,
            ProgramRestarts,
            ProgramFailures,
            ProgramFailedAgo?.Ticks,
            ProgramPendingBytes,
            ProgramMaintainedAgo?.Ticks,
            IsDiskFull ? 1 : null,
            HasActivity ? 1 : null,
            IsExecuting ? 1 : null,
            WriteLockYields,
        ];
        byte[] body = new byte[
            (numbers.Length * NumberBytesMax) + texts.Sum(static text => 3 + Math.Min(text.Length, TextBytesMax))
        ];
        var writer = new WireWriter(body);
        for (int i = 0; i < numbers.Length; i++)
        {
            if (numbers[i] is { } number)
            {
                writer.Write((byte)i);
                writer.WriteVarint((ulong)number);
            }
        }

        for (int i = 0; i < texts.Length; i++)
        {
            ReadOnlySpan<byte> text = texts[i].AsSpan(0, Math.Min(texts[i].Length, TextBytesMax));
            writer.Write((byte)(FirstText + i));
            writer.Write((ushort)text.Length);
            writer.Write(text);
        }

        byte[] priority = LeaderPriority == 0 ? [] : EncodePair(PriorityField, LeaderPriority, LeaderPriorityObstacle);
        byte[] disk = DiskGrowth is { } growth ? EncodePair(DiskGrowthField, growth, DiskHolders) : [];
        byte[] low = IsDiskLow ? [DiskLowField, 1] : [];
        return [.. body.AsSpan(0, writer.Position), .. priority, .. disk, .. low, .. Facts.Encode()];
    }

    private static byte[] EncodePair(byte field, long number, string text)
    {
        byte[] utf8 = Encoding.UTF8.GetBytes(text);
        int length = Math.Min(utf8.Length, TextBytesMax);
        byte[] fields = new byte[NumberBytesMax + 3 + length];
        var writer = new WireWriter(fields);
        writer.Write(field);
        writer.WriteVarint((ulong)number);
        writer.Write((byte)(FirstText + field));
        writer.Write((ushort)length);
        writer.Write(utf8.AsSpan(0, length));
        return fields[..writer.Position];
    }

    /// <summary>Parses the output of <see cref="Encode"/>. Never throws.</summary>
    /// <returns>Null if the input is malformed.</returns>
    public static NodeVitals? TryRead(ReadOnlySpan<byte> body)
    {
        var reader = new WireReader(body);
        var vitals = new NodeVitals();
        while (reader.Remaining > 0 && !reader.HasFailed)
        {
            byte field = reader.ReadByte();
            if (field >= FirstText)
            {
                string text = Encoding.UTF8.GetString(reader.ReadBytes(reader.ReadUInt16()));
                vitals = With(vitals, field, text);
            }
            else if (reader.ReadVarint() is var number and <= long.MaxValue)
            {
                vitals = With(vitals, field, (long)number);
            }
            else
            {
                return null;
            }
        }

        return reader.HasFailed ? null : vitals;
    }

    private static NodeVitals With(NodeVitals vitals, byte field, string text) =>
        field switch
        {
            FactSet.Field => vitals with { Facts = vitals.Facts.With(text) },
            PriorityObstacleField => vitals with { LeaderPriorityObstacle = text },
            DiskHoldersField => vitals with { DiskHolders = text },
            FirstText => vitals with { Name = text },
            FirstText + 1 => vitals with { Version = text },
            FirstText + 2 => vitals with { Trouble = text },
            FirstText + 3 => vitals with { Library = text },
            FirstText + 4 => vitals with { TimeZone = text },
            FirstText + 5 => vitals with { AddressConflict = text },
            FirstText + 6 => vitals with { OtherCluster = text },
            FirstText + 7 => vitals with { ConflictTables = text },
            FirstText + 8 => vitals with { Archive = text },
            FirstText + 9 => vitals with { ArchiveTrouble = text },
            FirstText + 10 => vitals with { Program = text },
            FirstText + 11 => vitals with { ProgramNotes = text },
            FirstText + 12 => vitals with { ProgramDatabases = text },
            FirstText + 13 => vitals with { Damage = text },
            FirstText + 14 => vitals with { ExecutorProblem = text },
            FirstText + 15 => vitals with { RefusedCommand = text },
            FirstText + 16 => vitals with { WebhookTrouble = text },
            FirstText + 17 => vitals with { ProgramFailure = text },
            FirstText + 18 => vitals with { ProgramRoots = text },
            FirstText + 19 => vitals with { ProgramFileProblem = text },
            FirstText + 20 => vitals with { ClusterSettings = text },
            FirstText + 21 => vitals with { Repair = text },
            FirstText + 22 => vitals with { BlockingWork = text },
            _ => vitals,
        };

    private static NodeVitals With(NodeVitals vitals, byte field, long number) =>
        field switch
        {
            PriorityField => vitals with { LeaderPriority = number },
            DiskGrowthField => vitals with { DiskGrowth = number },
            DiskLowField => vitals with { IsDiskLow = number != 0 },
            0 => vitals with { Clock = At(number) },
            1 => vitals with { DiskFree = number },
            2 => vitals with { DiskSize = number },
            3 => vitals with { DatabaseBytes = number },
            4 => vitals with { LogBytes = number },
            5 => vitals with { Window = new TimeSpan(number) },
            6 => vitals with { Commits = number },
            7 => vitals with { CommitMedian = new TimeSpan(number) },
            8 => vitals with { CommitSlow = new TimeSpan(number) },
            9 => vitals with { FlushSlow = new TimeSpan(number) },
            10 => vitals with { BackupAt = At(number) },
            11 => vitals with { IsHalted = number != 0 },
            12 => vitals with { MissingCopies = number },
            13 => vitals with { FullCopies = number },
            14 => vitals with { CertificateExpires = At(number) },
            15 => vitals with { OpenTransactions = number },
            16 => vitals with { OldestTransaction = new TimeSpan(number) },
            17 => vitals with { TransactionBytes = number },
            18 => vitals with { TransactionsCommitted = number },
            19 => vitals with { TransactionConflicts = number },
            20 => vitals with { ArchiveTroubleSince = At(number) },
            21 => vitals with { ArchiveBehind = new TimeSpan(number) },
            22 => vitals with { HasProgramFile = number != 0 },
            23 => vitals with { IsProgramUp = number != 0 },
            24 => vitals with { DropTableCascade = number != 0 },
            25 => vitals with { ProgramLastRun = number },
            26 => vitals with { ProgramUnreplicatedFiles = number },
            27 when number <= (long)Network.ArchiveReadBack.Sufficient => vitals with
            {
                ArchiveReadBack = (ArchiveReadBack)number,
            },
            28 => vitals with { ArchiveEntry = number },
            29 => vitals with { ArchiveSince = At(number) },
            30 => vitals with { ArchiveUntil = At(number) },
            31 => vitals with { ArchiveLag = new TimeSpan(number) },
            32 => vitals with { IsWitness = number != 0 },
            33 => vitals with { ReplicatesEffects = number != 0 },
            34 => vitals with { ChangesAgeMax = new TimeSpan(number) },
            35 => vitals with { ChangesBytesMax = number },
            36 => vitals with { ChangesBytes = number },
            37 => vitals with { Webhooks = number },
            38 => vitals with { WebhooksNotAllowed = number },
            39 => vitals with { ProgramRules = number },
            40 when number <= (long)Network.ProgramState.Maintenance => vitals with
            {
                ProgramState = (ProgramState)number,
            },
            41 => vitals with { ProgramRestarts = number },
            42 => vitals with { ProgramFailures = number },
            43 => vitals with { ProgramFailedAgo = new TimeSpan(number) },
            44 => vitals with { ProgramPendingBytes = number },
            45 => vitals with { ProgramMaintainedAgo = new TimeSpan(number) },
            46 => vitals with { IsDiskFull = number != 0 },
            47 => vitals with { HasActivity = number != 0 },
            48 => vitals with { IsExecuting = number != 0 },
            49 => vitals with { WriteLockYields = number },
            _ => vitals,
        };

    private static long? Number(bool? value) =>
        value switch
        {
            null => null,
            true => 1,
            false => 0,
        };

    private static DateTimeOffset At(long ticks) =>
        ticks > Latest.Ticks ? Latest : new DateTimeOffset(ticks, TimeSpan.Zero);
}
