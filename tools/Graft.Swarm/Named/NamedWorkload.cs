using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>
/// Creates, uses and drops databases with few names, while nodes crash in the middle of those operations
/// (docs/internals/simulation.md, "Named databases").
/// </summary>
internal sealed class NamedWorkload(DiskCluster cluster)
{
    private const int Operations = 12;
    private const string Schema = "CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY)";

    private static readonly TimeSpan Bound = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    private readonly SeededRandom _random = cluster.Random.Fork();
    private readonly SortedDictionary<GroupId, DatabaseHistory> _histories = [];
    private long _writes;
    private bool _isHealed;

    internal async Task RunAsync()
    {
        cluster.Seal = SealAsync;
        foreach (DiskNode node in cluster.Nodes)
        {
            cluster.Start(node);
            await RequireAsync("a node joins", node, static _ => Task.CompletedTask);
        }

        var faults = new DiskFaults(cluster);
        (Task restart, Task isolation) = (Task.CompletedTask, Task.CompletedTask);
        List<Task> calls = [];
        for (int i = 0; i < Operations; i++)
        {
            DiskNode node = cluster.DrawNode();
            calls.Add(CallAsync(node, AdministerAsync));
            await cluster.DelayAsync(_random.Next(0, 80));
            DiskNode victim = _random.Chance(600) ? node : cluster.DrawNode();
            restart =
                restart.IsCompleted && _random.Chance(300) ? faults.RestartAsync(victim, _random.Chance(500)) : restart;
            isolation = isolation.IsCompleted && _random.Chance(120) ? faults.IsolateAsync(victim) : isolation;
            for (int left = _random.Next(0, 8); left > 0; left--)
            {
                calls.Add(CallAsync(cluster.DrawNode(), UseAsync));
                await cluster.DelayAsync(_random.Next(0, 300));
            }
        }

        foreach (Task call in calls.Append(restart).Append(isolation))
        {
            await call;
        }

        _isHealed = true;
        foreach (DiskNode node in cluster.Nodes)
        {
            await RequireAsync("creations and drops finish without an operator", node, VerifyAsync);
        }
    }

    private static SqlRequest Request(string sql) => new([new SqlStatement(sql)]);

    private static SqlQuery Query(string sql) => new([new SqlStatement(sql)]);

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

    private async Task RequireAsync(string invariant, DiskNode node, Func<DatabaseHost, Task> call)
    {
        TimeSpan deadline = cluster.Loop.Elapsed + Bound;
        Exception? failure;
        while (
            (failure = await cluster.CallAsync(node, _ => call(node.Host!))) is not null
            && cluster.Loop.Elapsed < deadline
        )
        {
            await cluster.DelayAsync(500);
        }

        if (failure is not null)
        {
            cluster.Loop.Fail($"invariant violated: {invariant}: {node.Name} {failure.Message}", null);
        }
    }

    private async Task AdministerAsync(DatabaseHost host)
    {
        string name = _random.Chance(700) ? "a" : "b";
        if (_random.Chance(200))
        {
            await host.Node.Group().TakeSnapshotAsync();
        }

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

    // Like a client with an open connection, this doesn't check whether the database is still open.
    private async Task UseAsync(DatabaseHost host)
    {
        if (host.Find(_random.Chance(700) ? "a" : "b") is not { Machine.State: not null } hosted)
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
        if (
            all.Any(static each => each.Phase != DatabasePhase.Open)
            || !host.ListStored().Order().SequenceEqual(ids)
            || host.Machines.Count != all.Count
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
