using Graft.Consensus;
using Graft.Simulation.Nodes;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>A simulated workload of interactive transactions interleaved with plain writes.</summary>
/// <remarks>
/// The history must be strictly serializable in log order. <see cref="Judge"/> replays the committed operations on a
/// <see cref="ModelState"/>, and the simulation checks for each write and each begin that log order agrees with real
/// time.
/// </remarks>
internal sealed class OpenTransactions
{
    // One in ChangeEach plain writes changes the SQL rules, and they are changed back ChangedFor writes later.
    private const int ChangeEach = 120;
    private const int ChangedFor = 8;

    // The results must equal those of statement replication, which ignores the state, so no statement depends on it.
    private static readonly ConnectionState Connection = new()
    {
        TotalChanges = 7,
        Future = ConnectionFuture.Continues,
    };

    private readonly List<ObservedTransaction> _transactions = [];
    private readonly Queue<ReadOnlyMemory<byte>> _change = new();

    // Maps each encoded plain write to its steps.
    private readonly Dictionary<string, ModelStep[]> _plain = new(StringComparer.Ordinal);
    private long _names;
    private int _drawn;

    /// <summary>Whether most transactions take the write lock, whose limit changes at random.</summary>
    internal bool UsesLock { get; init; }

    /// <summary>The number of committed transactions, as counted by <see cref="Judge"/>.</summary>
    internal int Committed { get; private set; }

    /// <summary>The number of transactions that conflicted with others.</summary>
    internal int Conflicts { get; private set; }

    internal static ReadOnlyMemory<byte> Schema { get; } =
        SqlWire.Encode(new SqlRequest([new SqlStatement(ModelStep.Schema)]));

    /// <summary>Generates a plain write.</summary>
    internal ReadOnlyMemory<byte> Draw(SeededRandom random)
    {
        // Changing the cluster's rules aborts all open transactions, and the first rule set doesn't support them.
        switch (++_drawn % ChangeEach)
        {
            case 0:
                Array.ForEach(SqliteRequests.ChangeEngine(0, 2), _change.Enqueue);
                break;
            case ChangedFor:
                Array.ForEach(SqliteRequests.ChangeEngine(2, 0), _change.Enqueue);
                break;
        }

        if (_change.TryDequeue(out ReadOnlyMemory<byte> change))
        {
            return change;
        }

        if (UsesLock && (_drawn == 1 || random.Chance(50)))
        {
            // Short limits revoke the lock at random moments, while its holder continues.
            int limit = random.Chance(100) ? 0 : random.Next(1, random.Chance(800) ? 300 : 3000);
            return ClusterSetting.WriteLock.EncodeCommand(TimeSpan.FromMilliseconds(limit));
        }

        if (random.Chance(10))
        {
            return SqlWire.Encode(new SqlRequest([new SqlStatement("VACUUM")]));
        }

        var steps = new ModelStep[random.Next(1, 3)];
        for (int i = 0; i < steps.Length; i++)
        {
            steps[i] = DrawStep(random, parent: random.Next(1, 9), isOpen: false);
        }

        byte[] command = SqlWire.Encode(new SqlRequest([.. steps.Select(static step => step.Statement)]));
        _plain[Convert.ToBase64String(command)] = steps;
        return command;
    }

    /// <summary>Generates a query.</summary>
    internal static ReadOnlyMemory<byte> DrawQuery(SeededRandom random) =>
        SqlWire.Encode(
            new SqlQuery([
                new ModelStep(random.Chance(500) ? StepKind.ReadParents : StepKind.ReadAllChildren).Statement,
                new ModelStep(StepKind.ReadRegister, random.Next(1, ModelStep.Registers)).Statement,
            ])
        );

    /// <summary>Runs one client transaction, which commits, rolls back or is abandoned.</summary>
    internal async Task RunAsync(MultiStepClient client)
    {
        SeededRandom random = client.Random;
        var observed = new ObservedTransaction
        {
            Locks = UsesLock && random.Chance(700),
            Connection = UsesLock && _transactions.Count % 3 != 0 ? Connection : null,
        };
        var options = new SqlTransactionOptions
        {
            TakesWriteLock = observed.Locks && random.Chance(700),
            IsOptimistic = !observed.Locks,
            IsDeferred = observed.Locks && random.Chance(700),
            IdleMax = random.Chance(100) ? TimeSpan.FromMilliseconds(random.Next(1, 1000)) : TimeSpan.FromSeconds(30),
        };
        try
        {
            SqlTransaction transaction = await SqlTransaction.BeginAsync(
                async (query, consistency, _) =>
                {
                    (QueryResult result, int length) = await client.AskAsync(query, consistency);
                    observed.Began = consistency.Kind == ReadConsistencyKind.Linearizable ? length : observed.Began;
                    return result;
                },
                async (command, _) => await client.WriteAsync(command, name => observed.Name = name),
                options,
                CancellationToken.None
            );
            _transactions.Add(observed);
            if (await AskAllAsync(client, transaction, observed) && !random.Chance(100))
            {
                await transaction.CommitAsync(cancellation: CancellationToken.None);
                client.Mark("TransactionCommitted");
            }
            else if (random.Chance(700))
            {
                // The remaining transactions are left open until they expire.
                await transaction.RollbackAsync();
            }
        }
        catch (GraftException failed)
        {
            // The transaction failed, or its outcome is unknown to the client. The log has the real outcome.
            client.Mark(
                failed switch
                {
                    TransactionConflictException => "TransactionInConflict",
                    TransactionRefusedException { IsLockTimeout: true } => "TransactionBusy",
                    TransactionRefusedException => "TransactionRefused",
                    UnknownOutcomeException => "TransactionUnknown",
                    _ => "TransactionLost",
                }
            );
        }
    }

    /// <summary>
    /// Replays the committed operations in log order and compares the results with those that clients received.
    /// </summary>
    internal string? Judge(
        IReadOnlyList<(ReadOnlyMemory<byte> Command, ReadOnlyMemory<byte> Answer)> applied,
        Func<string, int?> placeOf
    )
    {
        var committed = new Dictionary<int, ObservedTransaction>();
        foreach (ObservedTransaction observed in _transactions)
        {
            if (observed.Name is { } name && placeOf(name) is { } place)
            {
                committed.Add(place, observed);
            }
        }

        ILookup<int, ObservedTransaction> began = _transactions.ToLookup(static observed => observed.Began);
        var state = new ModelState();

        // A holder reads the state at its grant, which can be any state after its request. That state must be committed
        // by the time of each response, even if nothing is lost afterwards.
        var unmatched = new List<(ObservedTransaction Open, int Steps, int Applied)>();
        for (int length = 0; length <= applied.Count; length++)
        {
            if (length > 0)
            {
                (ReadOnlyMemory<byte> command, ReadOnlyMemory<byte> bytes) = applied[length - 1];
                SqlAnswer answer = SqlWire.DecodeAnswer(bytes);
                string? unequal = null;
                if (committed.TryGetValue(length - 1, out ObservedTransaction? ended))
                {
                    bool isCommitted = answer.FirstFailure is null;
                    state = isCommitted ? state.Run(ended.Steps, out unequal) : state;
                    (Committed, Conflicts) = isCommitted ? (Committed + 1, Conflicts) : (Committed, Conflicts + 1);
                }
                else if (_plain.TryGetValue(Convert.ToBase64String(command.Span), out ModelStep[]? steps))
                {
                    state = state.Run(steps.Zip(answer.Results), out unequal);
                }

                if (unequal is not null)
                {
                    return "committed statements must return the same results when replayed in log order: "
                        + $"{ended?.Name} after {length - 1} commands: {unequal}";
                }
            }

            unmatched.AddRange(
                began[length]
                    .Where(static open => open.Locks)
                    .SelectMany(static open => open.Responses.Select(each => (open, each.Steps, each.Applied)))
            );
            unmatched.RemoveAll(response =>
            {
                state.Run(response.Open.Steps.Take(response.Steps), out string? wrong);
                return wrong is null && length <= response.Applied;
            });
            foreach (ObservedTransaction open in began[length].Where(static open => !open.Locks))
            {
                state.Run(open.Steps, out string? wrong);
                if (wrong is not null)
                {
                    return "a transaction must see the state in which it began: "
                        + $"{open.Name} after {length} commands: {wrong}";
                }
            }
        }

        return unmatched is [var dirty, ..]
            ? "all results of a transaction must match one state that is already committed: "
                + $"{dirty.Open.Name}, which asked for the write lock after {dirty.Open.Began} commands, "
                + $"and had {dirty.Steps} results after {dirty.Applied} commands"
            : null;
    }

    private async Task<bool> AskAllAsync(
        MultiStepClient client,
        SqlTransaction transaction,
        ObservedTransaction observed
    )
    {
        SeededRandom random = client.Random;
        long parent = random.Next(1, 9);
        for (int left = random.Next(2, 5); left > 0; left--)
        {
            var longest = TimeSpan.FromMilliseconds(random.Chance(200) ? 1500 : 60);
            await client.PauseAsync(random.Next(TimeSpan.Zero, observed.Locks ? longest / 10 : longest));
            var steps = new ModelStep[random.Chance(200) ? 2 : 1];
            for (int i = 0; i < steps.Length; i++)
            {
                steps[i] = DrawStep(random, parent, isOpen: true);
            }

            var request = new SqlRequest([.. steps.Select(static step => step.Statement)])
            {
                Connection = observed.Connection,
            };
            SqlAnswer answer =
                left % 2 == 0
                    ? await OnlyPieceAsync(await transaction.StreamAsync(request))
                    : await transaction.ExecuteAsync(request);
            if (answer.Refusal is not null)
            {
                return false;
            }

            observed.Steps.AddRange(steps.Zip(answer.Results));
            observed.Responses.Add((observed.Steps.Count, client.CountApplied()));
            parent = observed.Steps.FindLast(static step => step.Step.Kind == StepKind.AddParent).Answer
                is SqlChange added
                ? added.LastRowId
                : parent;
        }

        return true;
    }

    // No result here is large enough for a second chunk.
    private static async Task<SqlAnswer> OnlyPieceAsync(SqlStream stream)
    {
        SqlAnswer? only = null;
        await foreach (SqlAnswer piece in stream.Pieces)
        {
            only = only is null ? piece : throw new InvalidOperationException("Expected a result with only one chunk.");
        }

        return only!;
    }

    private ModelStep DrawStep(SeededRandom random, long parent, bool isOpen) =>
        random.Next(0, isOpen ? 21 : 18) switch
        {
            <= 2 => new ModelStep(StepKind.ReadRegister, random.Next(1, ModelStep.Registers)),
            <= 4 => new ModelStep(StepKind.WriteRegister, random.Next(1, ModelStep.Registers), ++_names),
            5 => new ModelStep(StepKind.Count),
            <= 7 => new ModelStep(StepKind.AddParent, ++_names),
            <= 9 => new ModelStep(StepKind.AddChild, parent, ++_names),
            <= 11 => new ModelStep(StepKind.ReplaceChild, parent, ++_names),
            12 => new ModelStep(StepKind.DropLastChild),
            13 => new ModelStep(StepKind.ReadParents),
            14 => new ModelStep(StepKind.ReadChildren, parent),
            15 => new ModelStep(StepKind.ReadAllChildren),
            16 => new ModelStep(random.Chance(500) ? StepKind.CreateSpare : StepKind.DropSpare, random.Next(0, 1)),
            <= 18 => new ModelStep(random.Chance(500) ? StepKind.FillSpare : StepKind.ReadSpare, random.Next(0, 1)),
            19 => new ModelStep(StepKind.Savepoint),
            20 => new ModelStep(StepKind.RollBackTo),
            _ => new ModelStep(StepKind.Release),
        };

    /// <summary>A transaction as observed by its client.</summary>
    private sealed class ObservedTransaction
    {
        /// <summary>The number of commands that had been applied to the state in which the transaction began.</summary>
        internal int Began { get; set; }

        internal bool Locks { get; init; }

        /// <summary>The state that each call carries, if any.</summary>
        internal ConnectionState? Connection { get; init; }

        /// <summary>Each statement with its result.</summary>
        internal List<(ModelStep Step, SqlResult Answer)> Steps { get; } = [];

        /// <summary>The number of results and of applied commands when each response arrived.</summary>
        internal List<(int Steps, int Applied)> Responses { get; } = [];

        /// <summary>The simulation's name for the commit write; null if none was sent.</summary>
        internal string? Name { get; set; }
    }
}
