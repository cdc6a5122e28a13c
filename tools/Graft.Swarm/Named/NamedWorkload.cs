using Graft.Consensus;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Swarm;

/// <summary>
/// Creates, uses and drops databases with few names, while nodes crash in the middle of those operations
/// (docs/internals/simulation.md, "Named databases").
/// </summary>
internal sealed class NamedWorkload(DiskCluster cluster)
{
    private const int Operations = 16;
    private const string Schema = "CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY)";

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    private readonly SeededRandom _random = cluster.Random.Fork();
    private readonly SortedDictionary<GroupId, DatabaseHistory> _histories = [];
    private readonly NamedOperator _operator = new(cluster);
    private readonly DiskFaults _faults = new(cluster);
    private long _writes;
    private bool _isHealed;

    internal async Task RunAsync()
    {
        cluster.Seal = SealAsync;
        foreach (DiskNode node in cluster.Nodes)
        {
            cluster.Start(node);
            await _operator.RequireAsync("a node joins", node, static _ => Task.CompletedTask);
        }

        (Task fault, Task isolation) = (Task.CompletedTask, Task.CompletedTask);
        List<Task> calls = [];
        for (int i = 0; i < Operations; i++)
        {
            (DiskNode node, string name) = (cluster.DrawNode(), DrawName());
            DiskNode victim = _random.Chance(600) ? node : cluster.DrawNode();
            calls.Add(CallAsync(node, host => AdministerAsync(host, name)));
            fault = fault.IsCompletedSuccessfully ? InjectAsync(victim, name) : fault;
            await cluster.DelayAsync(_random.Next(0, 80));
            isolation = isolation.IsCompleted && _random.Chance(120) ? _faults.IsolateAsync(victim) : isolation;
            for (int left = _random.Next(0, 8); left > 0; left--)
            {
                calls.Add(CallAsync(cluster.DrawNode(), UseAsync));
                await cluster.DelayAsync(_random.Next(0, 300));
            }
        }

        foreach (Task call in calls.Append(fault).Append(isolation))
        {
            await call;
        }

        _isHealed = true;
        await _operator.RequireRedundancyAsync();
        await VerifyAllAsync();
        if (_random.Chance(300))
        {
            await DropOnFullDisksAsync();
        }
    }

    private static SqlRequest Request(string sql) => new([new SqlStatement(sql)]);

    private static SqlQuery Query(string sql) => new([new SqlStatement(sql)]);

    private string DrawName() => _random.Chance(700) ? "a" : "b";

    private DatabaseHistory HistoryOf(GroupId id, string name) =>
        _histories.GetValueOrDefault(id) ?? (_histories[id] = new DatabaseHistory(name));

    private void Check(bool isTrue, string invariant, GroupId id)
    {
        if (!isTrue)
        {
            cluster.Loop.Fail($"invariant violated: {invariant}: {id}", null);
        }
    }

    private async Task<Exception?> CallAsync(DiskNode node, Func<DatabaseHost, Task> call)
    {
        Exception? failure = await cluster.CallAsync(node, _ => call(node.Host!));
        if (failure is not null)
        {
            cluster.Record(
                failure is DatabaseException refusal ? $"{refusal.Error}" : "failed",
                $"{node.Name} {failure.Message}"
            );
        }

        return failure;
    }

    private Task InjectAsync(DiskNode node, string name) =>
        _random.Next(0, 29) switch
        {
            < 10 => CrashAsync(node, name),
            < 12 => FillAsync(node),
            < 14 => _operator.ReplaceAsync(node),
            < 16 => _operator.RecoverAsync(node, () => WaitForStepsAsync(node, name, 2000), OnRecovery),
            _ => Task.CompletedTask,
        };

    private async Task CrashAsync(DiskNode node, string name)
    {
        await WaitForStepsAsync(node, name, 400);
        List<DiskNode> victims = _random.Chance(150) ? cluster.Nodes : [node];
        foreach (Task restart in victims.ConvertAll(each => _faults.RestartAsync(each, _random.Chance(500))))
        {
            await restart;
        }
    }

    // Completes just after a node has seen a random number of the steps of a creation or a drop.
    private async Task WaitForStepsAsync(DiskNode node, string name, int millisecondsMax)
    {
        GroupId? id = null;
        string step = FindStep();
        for (int left = _random.Next(1, 3), waited = 0; left > 0 && waited < millisecondsMax; waited++)
        {
            await cluster.DelayAsync(1);
            string next = FindStep();
            (left, step) = (next == step ? left : left - 1, next);
        }

        await cluster.DelayAsync(_random.Chance(500) ? 0 : _random.Next(1, 10));
        cluster.Record($"crash when {FindStep()}", name);

        string FindStep() =>
            node.Database is null || (id ??= node.Host!.Node.NamedGroups.Find(name)?.Id) is not { } group ? "unknown"
            : node.Host!.Node.NamedGroups.IsDeleted(group) ? "deleted"
            : _histories.GetValueOrDefault(group) is { IsSealed: true } ? "sealed"
            : node.Host.FindMachine(group) switch
            {
                { State.IsRetired: true } => "retired",
                { State: not null } => "open",
                { IsPastAgreement: true } => "agreed",
                _ => "registered",
            };
    }

    private async Task FillAsync(DiskNode node)
    {
        cluster.Record("filled", node.Name);
        node.ForeignBytes = node.Measure().FreeBytes;
        await cluster.DelayAsync(_random.Next(0, 3000));
        node.ForeignBytes = 0;
    }

    private void OnRecovery(RecoveryPlan plan, bool hasMajority)
    {
        foreach ((GroupId id, DatabaseHistory history) in _histories)
        {
            if (!hasMajority)
            {
                history.Forget();
            }

            if (plan.LostGroups.Contains(id) || !plan.Names.IsUsed(id))
            {
                Check(!history.Writes.ContainsValue(true), "a majority has every database that was written to", id);
                (history.MayBeDropped, history.MayBeForced) = (true, true);
            }
        }

        foreach (GroupId id in plan.UnregisteredGroups)
        {
            HistoryOf(id, "").MayBeDropped = HistoryOf(id, "").MayBeForced = true;
        }
    }

    private async Task DropOnFullDisksAsync()
    {
        cluster.Nodes.ForEach(static node => node.ForeignBytes = node.Measure().FreeBytes - (32 * DiskPlan.Unit));
        await cluster.DelayAsync(3000);
        foreach (NamedGroup named in cluster.Leader.Host!.Node.NamedGroups.List())
        {
            HistoryOf(named.Id, named.Name).MayBeDropped = true;
            await _operator.DropAsync("a drop works on full disks", cluster.DrawNode(), named.Id, force: false);
            cluster.Record("dropped on full disks", $"{named.Id}");
        }

        await VerifyAllAsync();
    }

    private async Task VerifyAllAsync()
    {
        foreach (DiskNode node in cluster.Nodes)
        {
            await _operator.RequireAsync("creations and drops finish without an operator", node, VerifyAsync);
        }
    }

    private async Task AdministerAsync(DatabaseHost host, string name)
    {
        if (host.Find(name) is not { Id: var id } || _random.Chance(250))
        {
            DatabaseInfo created = await host.Lifecycle.CreateAsync(
                name,
                1 << 20,
                Guid.Empty,
                CallTimeout,
                CancellationToken.None
            );
            cluster.Record("created", $"{name} {created.Id}");
            HistoryOf(created.Id, name);
            foreach ((GroupId other, DatabaseHistory earlier) in _histories)
            {
                earlier.IsClosed |= earlier.Name == name && other < created.Id;
            }

            return;
        }

        // With little time, a forced drop skips the retirement.
        bool force = _random.Chance(300);
        TimeSpan timeout = force && _random.Chance(700) ? TimeSpan.FromMilliseconds(_random.Next(10, 60)) : CallTimeout;
        DatabaseHistory history = HistoryOf(id, name);
        history.MayBeDropped = true;
        history.MayBeForced |= force;
        await host.Lifecycle.DropAsync(id, force, timeout, CancellationToken.None);
        bool isHeld = host.Node.NamedGroups.List().Any(each => each.Id == id);
        cluster.Record(isHeld ? "dropped with a held name" : "dropped", $"{name} {id}");
        history.IsDropped = true;
        history.IsClosed |= !history.MayBeForced;
    }

    // A node that has missed entries must then catch up from a snapshot.
    private async Task CompactAsync(GraftGroup group)
    {
        try
        {
            await group.TakeSnapshotAsync();
        }
        catch (SnapshotException full) when (full.InnerException is DiskException { Error: DiskError.NoSpace })
        {
            cluster.Record("failed", full.Message);
        }
    }

    // Like a client with an open connection, this doesn't check whether the database is still open.
    private async Task UseAsync(DatabaseHost host)
    {
        if (_random.Chance(200))
        {
            await CompactAsync(host.All[_random.Next(0, host.All.Count - 1)].Group);
        }

        if (host.Find(DrawName()) is not { Machine.State: not null } hosted)
        {
            return;
        }

        DatabaseHistory history = HistoryOf(hosted.Id, hosted.Name);
        (bool wasClosed, long write) = (history.IsClosed, ++_writes);
        if (_random.Chance(250))
        {
            await hosted.Database.QueryAsync(
                Query("SELECT 1"),
                ReadConsistency.Linearizable,
                CallTimeout,
                CancellationToken.None
            );
            Check(!wasClosed, "a dropped database serves no linearizable read", hosted.Id);
            return;
        }

        try
        {
            SqlWritten written = await hosted.Database.ExecuteAsync(
                Request($"{Schema}; INSERT INTO t VALUES({write})"),
                new WriteOptions { Timeout = CallTimeout },
                CancellationToken.None
            );
            history.Writes[write] = written.Answer.FirstFailure is null;
            cluster.Record("written", $"{write} to {hosted.Id}");
            Check(!wasClosed, "a dropped database acknowledges no write", hosted.Id);
        }
        catch (RejectedException rejected)
        {
            history.Writes[write] = false;
            cluster.Record(wasClosed ? "rejected after a drop" : "rejected", rejected.Message);
        }
    }

    // The archive's copy ends here, so it would lack any later write.
    private async Task SealAsync(HostedDatabase hosted, CancellationToken cancellation)
    {
        DatabaseHistory history = HistoryOf(hosted.Id, hosted.Name);
        history.IsClosed = true;
        await Task.Delay(TimeSpan.FromMilliseconds(_random.Next(0, 300)), hosted.Machine.Time, cancellation);
        history.IsSealed = _isHealed || _random.Chance(850) ? true : throw new IOException("The archive is down.");
    }

    private async Task VerifyAsync(DatabaseHost host)
    {
        IReadOnlyList<DatabaseInfo> all = await host.Lifecycle.ListAsync(CallTimeout, CancellationToken.None);
        GroupId[] ids = [.. all.Skip(1).Select(static each => each.Id)];

        // A recovery can lose the creation of a group that has no entries yet. Its empty files get no tombstone.
        GroupId[] empty = [.. host.ListStored().Where(id => !host.Node.Runtime.Registry.IsUsed(id))];
        if (
            all.Any(static each => each.Phase != DatabasePhase.Open)
            || !host.ListStored().Except(empty).Order().SequenceEqual(ids)
            || host.Machines.Count != all.Count + empty.Count(id => host.FindMachine(id) is not null)
        )
        {
            throw new DatabaseException(
                DatabaseError.Unfinished,
                $"lists {string.Join(", ", all)}, and stores {string.Join(", ", host.ListStored())}"
            );
        }

        foreach ((GroupId id, DatabaseHistory history) in _histories.ToArray())
        {
            if (host.Find(id) is not { Database: var database })
            {
                Check(history.MayBeDropped, "only a drop deletes a database", id);
                Check(history.IsSealed || history.MayBeForced, "a database is archived before it is deleted", id);
                continue;
            }

            await database.ExecuteAsync(Request(Schema), default, CancellationToken.None);
            SqlRead read = await database.QueryAsync(
                Query("SELECT ',' || ifnull(group_concat(id), '') || ',' FROM t"),
                ReadConsistency.Linearizable,
                CallTimeout,
                CancellationToken.None
            );
            string stored = ((SqlRows)read.Answer.Results[0])[0][0].Text;
            Check(!history.IsDropped && !history.IsClosed, "a dropped database doesn't return", id);
            Check(database.Machine.State?.MaxBytes == 1 << 20, "a database has its initial settings", id);
            Check(
                history.Writes.All(each => stored.Contains($",{each.Key},", StringComparison.Ordinal) == each.Value),
                "a database has exactly the acknowledged writes",
                id
            );
        }
    }
}
