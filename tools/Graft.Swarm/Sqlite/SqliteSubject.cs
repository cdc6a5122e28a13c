using System.Globalization;
using Graft.Consensus;
using Graft.Simulation.Nodes;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>The production SQLite state machine under simulation, with simulated disks, threads and clocks.</summary>
internal static class SqliteSubject
{
    private const int ShownMax = 400;

    private static readonly string[] Queries =
    [
        "SELECT count(*), total(id) FROM a",
        "SELECT id, x, y, z FROM a ORDER BY id LIMIT 5",
        "SELECT * FROM s ORDER BY id DESC LIMIT 3",
        "SELECT x, y, z FROM c ORDER BY rowid",
        "SELECT * FROM w ORDER BY x, y",
        "SELECT rowid, x FROM f WHERE f MATCH 'one OR two' ORDER BY rowid LIMIT 5",
        "SELECT b.id, a.x FROM b JOIN a ON a.id=b.y ORDER BY b.id",
        "SELECT type, name FROM sqlite_master WHERE name NOT LIKE '\\_graft%' ESCAPE '\\' ORDER BY 1, 2",
        "SELECT count(*) FROM missing",
        "SELECT x, length(y) FROM loaded ORDER BY x",
        "PRAGMA user_version",
        "SELECT typeof(x), count(*) FROM k GROUP BY 1 ORDER BY 1; SELECT max(rowid) FROM a",
    ];

    /// <summary>Creates the subject for one simulation, with requests of all kinds.</summary>
    internal static Subject Make(
        bool upgradesFromPrevious = false,
        EffectsStart effects = EffectsStart.Never,
        bool limitsFts4 = false
    )
    {
        var requests = new SqliteRequests(upgradesFromPrevious, limitsFts4, effects != EffectsStart.AtCreation);
        return Make(effects, requests.Draw, DrawQuery, [requests.Schema]);
    }

    /// <summary>Creates the subject for one simulation whose clients use interactive transactions.</summary>
    internal static Subject Make(OpenTransactions transactions) =>
        Make(
            EffectsStart.AtCreation,
            transactions.Draw,
            OpenTransactions.DrawQuery,
            [OpenTransactions.Schema],
            transactions.RunAsync,
            transactions.Judge
        );

    /// <summary>Creates the subject for one simulation whose clients subscribe to row changes.</summary>
    internal static Subject Make(ChangeSubscribers subscribers) =>
        Make(
            EffectsStart.AtCreation,
            ChangeSubscribers.Draw,
            ChangeSubscribers.DrawQuery,
            [ChangeSubscribers.Schema, ChangeSubscribers.TurnOn],
            subscribers.RunAsync
        );

    private static Subject Make(
        EffectsStart effects,
        Func<SeededRandom, ReadOnlyMemory<byte>> draw,
        Func<SeededRandom, ReadOnlyMemory<byte>> drawQuery,
        ReadOnlyMemory<byte>[] opening,
        Func<MultiStepClient, Task>? converse = null,
        Func<
            IReadOnlyList<(ReadOnlyMemory<byte> Command, ReadOnlyMemory<byte> Answer)>,
            Func<string, int?>,
            string?
        >? judge = null
    ) =>
        new(Open, effects == EffectsStart.Never ? draw : new EffectsRequests(effects, draw).Draw, drawQuery)
        {
            Opening = [effects == EffectsStart.AtCreation ? Switch(onlyIfNew: true) : Proposal(), .. opening],
            Pages = effects == EffectsStart.Never ? null : DescribePages(effects),
            Converse = converse,
            Validate = judge,
            CompareEvery = 8,
            DrawRot = DrawRot,
            BearsDiskErrors = true,
            CommitsEarly = static command => SqlCommandCodec.ReadOwnKind(command, out _) == SqlCommandKind.Vacuum,
            HasGivenUp = static machine => ((SqliteStateMachine)machine).IsDiscarded,
            Examine = ExamineAsync,
            Essence = WithoutSteps,
            ShowAsked = ShowAsked,
            ShowAnswer = ShowAnswer,
        };

    internal static SqliteStateMachine Open(SimulatedMachineContext place) => Open(place, observer: null);

    private static SqliteStateMachine Open(SimulatedMachineContext place, IWriterObserver? observer) =>
        new(
            new SqliteOptions
            {
                Directory = "/",
                Disk = place.Disk,
                Time = place.Time,
                Inline = true,
                Observer = observer,

                // Small, so that the WAL is checkpointed often.
                WalBytesMax = 200_000,
                DigestBytesPerSecond = long.MaxValue,
            }
        );

    /// <inheritdoc cref="SqliteStateMachine.SwitchCommand"/>
    internal static ReadOnlyMemory<byte> Switch(bool onlyIfNew) => Unopened().SwitchCommand(onlyIfNew);

    private static ReadOnlyMemory<byte> Proposal() => Unopened().Proposal;

    // Only the replay that serves as the reference executes statements under the newest rules. No node's log does.
    private static ReadOnlyMemory<byte> ReferenceProposal(ReadOnlyMemory<byte> switchCommand)
    {
        SqlCommandCodec.ReadKind(switchCommand, out ReadOnlyMemory<byte> body);
        return SqlCommandCodec.Encode(SqlCommandCodec.ReadSwitch(body, out _));
    }

    private static SqliteStateMachine Unopened() => new(new SqliteOptions { Directory = "/", Inline = true });

    private static SubjectPages DescribePages(EffectsStart start)
    {
        Dictionary<UInt128, UInt128> digests = [];
        return new SubjectPages(
            machine => ((SqliteStateMachine)machine).PinPages() is { } pin ? new PinnedDatabase(pin, digests) : null,
            Reference,
            ContentsOfAsync,
            start == EffectsStart.AtCreation ? "effects from the first entry" : "switch to effects under load"
        )
        {
            IsSwitch = SqlExecutors.IsSwitch,
            ReferenceTime = ReferenceTime,
            OpenAudited = static place =>
            {
                var audit = new ReexecutionAudit();
                return (Open(place, audit), () => audit.Miss);
            },

            // Only effects replication returns a connection's state, which is the last part of a result.
            ReferenceResult = static result =>
                SqlAnswerCodec.Decode(result).Connection is { } state ? result[..^(1 + state.Size)] : result,

            // The age limit has the same code, but a jump of the wall clock exceeds it without any concurrent write.
            IsConflict = static answer =>
                SqlAnswerCodec.FindFailure(answer) is { Code: ResultCode.BusySnapshot } failure
                && failure.Message != SqlErrors.Standard.TransactionTooOld(TransactionReplay.AgeMax.TotalMinutes),
        };

        // The first entry of a new cluster also agrees on the engine. Any other switch changes nothing that SQL sees,
        // and neither do row changes or the write lock.
        ReadOnlyMemory<byte>? Reference(ReadOnlyMemory<byte> command)
        {
            if (!SqlExecutors.IsSwitch(command))
            {
                return SqlCommandCodec.PeekKind(command) is SqlCommandKind.ChangeRetention or SqlCommandKind.Setting
                    ? (ReadOnlyMemory<byte>?)null
                    : command;
            }

            return start == EffectsStart.AtCreation ? ReferenceProposal(command) : (ReadOnlyMemory<byte>?)null;
        }
    }

    // Only effects replication stores the latest time, which can be ahead of a request's after a clock was set back.
    private static AppliedAt ReferenceTime(IStateMachine machine, AppliedAt at)
    {
        if (at.Clock == at.Time || ((SqliteStateMachine)machine).PinPages() is not { } pin)
        {
            return at;
        }

        using var pinned = new PinnedDatabase(pin, []);
        using var plain = new PlainDatabase(new StoppedClock(), pinned.ReadFile());
        string? stored = plain.Connection.Scalar($"SELECT value FROM _graft_setting WHERE name='{WriteClock.Setting}'");
        long lead = long.Parse(stored ?? "0", CultureInfo.InvariantCulture) - at.Clock.ToUnixTimeMilliseconds();
        bool isAhead = lead > 0 && lead <= LogClock.CorrectionMin.TotalMilliseconds;
        return isAhead ? at with { Clock = at.Clock.AddMilliseconds(lead) } : at;
    }

    private static async ValueTask<UInt128> ContentsOfAsync(IStateMachine machine)
    {
        using IStateImage image = await machine.CaptureAsync();
        using var file = new MemoryStream();
        await image.WriteAsync(file, CancellationToken.None);
        return PlainDatabase.DigestOf(file.ToArray());
    }

    private static ReadOnlyMemory<byte> DrawQuery(SeededRandom random) =>
        SqlWire.Encode(
            new SqlQuery([new SqlStatement(Queries[random.Next(0, Queries.Length - 1)])])
            {
                User = SqliteRequests.DrawUser(random),
            }
        );

    private static async ValueTask<string?> ExamineAsync(IStateMachine machine)
    {
        byte[] query = SqlWire.Encode(new SqlQuery([new SqlStatement("PRAGMA integrity_check")]));
        var database = (SqliteStateMachine)machine;
        if (database.Replication == ReplicationMode.Effects)
        {
            // Queries can be served from the cache, whereas this check reads every page from the disk. A page that
            // fails its hash discards the store, which raises an alarm.
            database.CheckIntegrity();
            if (database.IsDiscarded || database.StructuralDamage is not null)
            {
                return database.StructuralDamage;
            }
        }

        string verdict;
        try
        {
            verdict = ShowAnswer(await machine.QueryAsync(query, CancellationToken.None));
        }
        catch (SqliteException exception)
            when (ResultCode.Primary(exception.Code) is ResultCode.Corrupt or ResultCode.NotADatabase)
        {
            verdict = exception.Message;
        }
        catch (SqliteException exception) when (exception.Code == ResultCode.InputOutputRead)
        {
            // An injected read error says nothing about the state.
            return null;
        }

        if (verdict.StartsWith("'ok'", StringComparison.Ordinal))
        {
            return null;
        }

        database.CheckIntegrity();
        return verdict;
    }

    // Corrupt the first sector of a table or index page. It contains the page header, so SQLite detects the corruption.
    // SQLite can't detect changes inside rows.
    private static long? DrawRot(string file, byte[] bytes, SeededRandom random)
    {
        // The page store must detect a change of any byte that it needs. A lost sector reads as zeros.
        if (file.Contains($"/{Generations.StoreDirectory}/", StringComparison.Ordinal))
        {
            int end = Array.FindLastIndex(bytes, static each => each != 0);
            return end < 0 || file.EndsWith(".failed", StringComparison.Ordinal)
                ? null
                : Array.FindIndex(bytes, random.Next(0, end), static each => each != 0);
        }

        if (!file.EndsWith(".db", StringComparison.Ordinal) || !file.Contains("state-", StringComparison.Ordinal))
        {
            return null;
        }

        long[] places =
        [
            .. Enumerable
                .Range(1, Math.Max(0, (bytes.Length / FixedSettings.PageSize) - 1))
                .Select(static page => (long)page * FixedSettings.PageSize)
                .Where(at => bytes[at] is 2 or 5 or 10 or 13),
        ];
        return places.Length == 0 ? null : places[random.Next(0, places.Length - 1)];
    }

    // Query plans, and so step counts, depend on when the connection last loaded statistics, but the rows don't. The
    // step count follows the response's version and kind.
    private static ReadOnlyMemory<byte> WithoutSteps(ReadOnlyMemory<byte> answer)
    {
        ReadOnlySpan<byte> bytes = answer.Span;
        int end = 2;
        if (bytes[1] != SqlAnswerCodec.Done)
        {
            return answer;
        }

        while ((bytes[end] & 0x80) != 0)
        {
            end++;
        }

        return (byte[])[.. bytes[..2], 0, .. bytes[(end + 1)..]];
    }

    private static string ShowAsked(ReadOnlyMemory<byte> asked)
    {
        try
        {
            return string.Join("; ", SqlQueryCodec.Decode(asked).Statements.Select(static statement => statement.Sql));
        }
        catch (SqlFormatException)
        {
            return SqlWire.Describe(asked);
        }
    }

    private static string ShowAnswer(ReadOnlyMemory<byte> bytes)
    {
        SqlAnswer answer = SqlWire.DecodeAnswer(bytes);
        string text = answer.Refusal is { } refusal
            ? $"rejected: {refusal.Message}"
            : string.Join(" / ", answer.Results.Select(Show));
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{(text.Length > ShownMax ? text[..ShownMax] + "..." : text)} in {answer.Steps} steps"
        );
    }

    private static string Show(SqlResult result) =>
        result switch
        {
            SqlRows rows => string.Join(
                ", ",
                Enumerable.Range(0, rows.Count).Select(row => string.Join('|', rows[row].ToArray()))
            ),
            SqlChange change => string.Create(
                CultureInfo.InvariantCulture,
                $"{change.RowsAffected} rows changed, last id {change.LastRowId}"
            ),
            SqlFailure failure => failure.Message,
            _ => "",
        };
}
