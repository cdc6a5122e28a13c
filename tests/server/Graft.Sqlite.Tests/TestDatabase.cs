using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>A database under test: a state machine with a simulated log and a temporary directory.</summary>
/// <remarks>
/// A new database replicates effects, unless the test asks for statements or its rule set predates effects replication.
/// Under effects replication, applying a command means executing it and then applying its effects.
/// </remarks>
internal sealed class TestDatabase : IAsyncDisposable
{
    internal static readonly DateTimeOffset Start = new(2026, 1, 2, 3, 4, 5, 678, TimeSpan.Zero);

    private readonly string _root;
    private readonly ReplicationMode _mode;
    private readonly bool _agrees;
    private SqliteOptions _options;

    private TestDatabase(string root, SqliteOptions options, ReplicationMode mode, bool agrees)
    {
        (_root, _options, _mode, _agrees, Machine) = (root, options, mode, agrees, new SqliteStateMachine(options));
        Leader = NewLeader();
    }

    /// <summary>The rule sets under which statement entries exist.</summary>
    internal static IEnumerable<SqlRules> StatementRuleSets => RuleSets.All.Take(RuleSets.LastForStatements.Number);

    internal SqliteStateMachine Machine { get; private set; }

    /// <summary>Executes the commands under effects replication.</summary>
    internal TestLeader Leader { get; private set; }

    internal bool ReplicatesEffects => Machine.Replication == ReplicationMode.Effects;

    internal IReadOnlyList<StateRow> OpenedWith { get; private set; } = [];

    /// <summary>The index of the last applied entry.</summary>
    internal ulong Index { get; private set; }

    /// <summary>The fingerprint of the agreed engine.</summary>
    internal string InForce => Machine.InForce!.Value;

    internal string Directory => Path.Combine(_root, "g1");

    /// <summary>
    /// The database files that should have been deleted. Under effects replication, the marker and the file from before
    /// the switch remain.
    /// </summary>
    internal IEnumerable<string> LeftoverFiles
    {
        get
        {
            string[] states = System.IO.Directory.GetFiles(Directory, "state-*.db");
            IEnumerable<string> kept = states.Order(StringComparer.Ordinal).TakeLast(ReplicatesEffects ? 2 : 1);
            return System.IO.Directory.GetFiles(Directory, "*.db").Except(kept, StringComparer.Ordinal);
        }
    }

    /// <summary>Returns a unique path for a directory that does not exist yet.</summary>
    internal static string NewRoot() => Path.Combine(Path.GetTempPath(), $"graft-sqlite-{Guid.NewGuid():N}");

    internal static Task<TestDatabase> OpenAsync(
        Func<SqliteOptions, SqliteOptions>? change = null,
        bool agrees = true,
        string? root = null
    ) => OpenAsync(ReplicationMode.Effects, change, agrees, root);

    /// <summary>Opens a database in a mode. Under statement replication, the default rule set is 7.</summary>
    internal static async Task<TestDatabase> OpenAsync(
        ReplicationMode mode,
        Func<SqliteOptions, SqliteOptions>? change = null,
        bool agrees = true,
        string? root = null
    )
    {
        root ??= NewRoot();
        var options = new SqliteOptions
        {
            Directory = root,
            Inline = true,
            Rules = mode == ReplicationMode.Effects ? RuleSets.Newest : RuleSets.LastForStatements,
            Time = new Graft.Tests.Support.VirtualTime(),
            DigestBytesPerSecond = long.MaxValue,

            // Some tests run in both replication modes, so both must use step budgets.
            InitialSettings = ClusterSettings.Initial.With(ClusterSetting.WriteTimeLimit, TimeSpan.Zero),
        };
        var made = new TestDatabase(root, change?.Invoke(options) ?? options, mode, agrees);
        await made.OpenMachineAsync();
        return made;
    }

    /// <summary>Opens a database with rule set 7, in which a request's transaction outlasts an error.</summary>
    internal static Task<TestDatabase> OpenSeventhAsync() =>
        OpenAsync(static options => options with { Rules = RuleSets.Seventh });

    public async ValueTask DisposeAsync()
    {
        await Leader.DisposeAsync();
        await Machine.DisposeAsync();
        if (_options.Disk is null)
        {
            System.IO.Directory.Delete(_root, recursive: true);
        }
    }

    /// <summary>Disposes the state machine without committing and opens a new one on the same files.</summary>
    internal async Task ReopenAsync(Func<SqliteOptions, SqliteOptions>? change = null)
    {
        await Leader.DisposeAsync();
        await Machine.DisposeAsync();
        _options = change?.Invoke(_options) ?? _options;
        Machine = new SqliteStateMachine(_options);
        Leader = NewLeader();
        await OpenMachineAsync();
    }

    /// <summary>Applies requests as one batch, and commits it.</summary>
    internal async Task<SqlAnswer[]> ExecuteAsync(params SqlRequest[] requests)
    {
        SqlAnswer[] answers = await ApplyAsync(requests);
        await CommitAsync();
        return answers;
    }

    /// <summary>Applies and commits one SQL string in its own batch.</summary>
    internal async Task<SqlAnswer> ExecuteAsync(string sql, params SqlValue[] values) =>
        (await ExecuteAsync(Request(sql, values)))[0];

    /// <summary>Applies and commits a request that has one item for each statement.</summary>
    internal async Task<SqlAnswer> ExecuteItemsAsync(string sql) => (await ExecuteAsync(Items(sql)))[0];

    /// <summary>Applies requests without committing.</summary>
    internal async Task<SqlAnswer[]> ApplyAsync(params SqlRequest[] requests) =>
        [
            .. (
                await ApplyCommandsAsync([
                    .. requests.Select(static request => (ReadOnlyMemory<byte>)SqlWire.Encode(request)),
                ])
            ).Select(static answer => SqlWire.DecodeAnswer(answer)),
        ];

    internal async Task<ReadOnlyMemory<byte>[]> ApplyCommandsAsync(params ReadOnlyMemory<byte>[] commands)
    {
        var batch = new CommandBatch();
        foreach (ReadOnlyMemory<byte> command in commands)
        {
            batch.Add(command, NextEntry());
        }

        return await ApplyAsync(batch);
    }

    /// <summary>Advances the log, and returns the new entry's position, timestamp and seed.</summary>
    internal AppliedAt NextEntry()
    {
        Index++;
        return new AppliedAt(new LogIndex(Index), TimeOf(Index), SeedOf(Index));
    }

    internal ValueTask CommitAsync(params StateRow[] rows) => CommitAsync(Index, rows, replacesRows: false);

    internal async Task<SqlAnswer> QueryAsync(string sql, params SqlValue[] values) =>
        await QueryAsync(new SqlQuery([Statement(sql, values)]));

    internal async Task<SqlAnswer> QueryAsync(SqlQuery query) =>
        SqlWire.DecodeAnswer(await Machine.QueryAsync(SqlWire.Encode(query), TestContext.Current.CancellationToken));

    /// <summary>Returns a query's rows, one per line, with values separated by a vertical bar.</summary>
    internal async Task<string> RowsAsync(string sql, params SqlValue[] values) => Text(await QueryAsync(sql, values));

    /// <summary>Returns the digest of the schema and the rows, which doesn't depend on the replication mode.</summary>
    internal async Task<UInt128> DigestAsync()
    {
        if (!ReplicatesEffects)
        {
            using IStateDigest? digest = await Machine.BeginDigestAsync();
            return await digest!.ComputeAsync(TestContext.Current.CancellationToken);
        }

        using var copy = new PlainSqlite(await FileAsync());
        return await copy.DigestAsync();
    }

    /// <summary>Returns the committed state as a SQLite file, including Graft's tables.</summary>
    internal async Task<byte[]> FileAsync() =>
        (await ImageAsync())[(ReplicatesEffects ? EffectsImageHeader.Bytes : 0)..];

    internal async Task<byte[]> ImageAsync()
    {
        using IStateImage image = await Machine.CaptureAsync();
        using var bytes = new MemoryStream();
        await image.WriteAsync(bytes, TestContext.Current.CancellationToken);
        return bytes.ToArray();
    }

    /// <summary>Applies an engine proposal without advancing the log index.</summary>
    internal async Task<SqlAnswer> AgreeAsync(ReadOnlyMemory<byte> proposal)
    {
        var batch = new CommandBatch();
        batch.Add(proposal, new AppliedAt(new LogIndex(Index), Start, 0));
        ReadOnlyMemory<byte>[] answers = await ApplyAsync(batch);
        await CommitAsync();
        return SqlWire.DecodeAnswer(answers[0]);
    }

    /// <summary>Executes and commits the switch to effects replication, without advancing the log index.</summary>
    internal async Task<SqlAnswer> SwitchAsync(ReadOnlyMemory<byte> command)
    {
        ReadOnlyMemory<byte> answer = await Leader.RunAsync(command, new AppliedAt(new LogIndex(Index), Start, 0));
        await CommitAsync();
        return SqlWire.DecodeAnswer(answer);
    }

    /// <summary>Replaces the state with an image, as a node does when it installs a snapshot.</summary>
    internal async Task RestoreAsync(byte[] image, ulong index, params StateRow[] rows)
    {
        await Leader.DisposeAsync();
        Leader.ForgetUncommitted();
        await Machine.RestoreAsync(new MemoryStream(image));
        Index = index;
        await CommitAsync(index, rows, replacesRows: true);
    }

    internal void RewindTo(ulong index) => Index = index;

    internal static DateTimeOffset TimeOf(ulong index) => Start.AddSeconds(index);

    internal static ulong SeedOf(ulong index) => unchecked(index * 0x9E3779B97F4A7C15);

    internal static SqlRequest Request(string sql, params SqlValue[] values) => new([Statement(sql, values)]);

    /// <summary>Returns a request with one item for each statement, so that an error skips nothing.</summary>
    internal static SqlRequest Items(string sql) => new(new SqlStatement(sql).Split());

    internal static SqlStatement Statement(string sql, params SqlValue[] values) =>
        new(sql, [.. values.Select(static value => new SqlParameter(null, value))]);

    internal static string Text(SqlAnswer answer) =>
        answer.Refusal is { } refusal
            ? $"refused {refusal.Code}: {refusal.Message}"
            : string.Join('\n', answer.Results.Select(Text));

    internal static string Text(SqlResult result) =>
        result switch
        {
            SqlRows rows => string.Join(
                '\n',
                Enumerable.Range(0, rows.Count).Select(row => string.Join('|', rows[row].ToArray()))
            ),
            SqlChange change => $"changed {change.RowsAffected} last {change.LastRowId}",
            SqlFailure failure => $"error {failure.Code}: {failure.Message}",
            _ => throw new InvalidOperationException(),
        };

    private async Task OpenMachineAsync()
    {
        OpenedWith = await Machine.OpenAsync(new MachineContext(new ClusterId(7), new NodeId(1), new GroupId(1)));
        if (Machine.HasAgreed || !_agrees)
        {
            return;
        }

        await (
            _mode == ReplicationMode.Effects && _options.Rules.AllowsEffects
                ? SwitchAsync(Machine.SwitchCommand(onlyIfNew: true))
                : AgreeAsync(Machine.Proposal)
        );
    }

    private TestLeader NewLeader() => new(Machine, index => CommitAsync(index, [], replacesRows: false));

    private async Task<ReadOnlyMemory<byte>[]> ApplyAsync(CommandBatch batch)
    {
        if (!ReplicatesEffects)
        {
            await Machine.ApplyAsync(batch);
            return [.. Enumerable.Range(0, batch.Count).Select(batch.AnswerAt)];
        }

        var answers = new ReadOnlyMemory<byte>[batch.Count];
        for (int i = 0; i < answers.Length; i++)
        {
            answers[i] = await Leader.RunAsync(batch[i], batch.At(i));
        }

        return answers;
    }

    private async ValueTask CommitAsync(ulong index, StateRow[] rows, bool replacesRows)
    {
        await Machine.CommitAsync(new StateCommit(new EntryId(new Term(1), new LogIndex(index)), rows, replacesRows));
        Leader.ForgetUncommitted();
    }
}
