using Graft.Server;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Sets up the features of a <see cref="CombinedRun"/>, and runs random operations with them.</summary>
internal sealed class CombinedWorkload(CombinedRun run, CombinedCluster cluster)
{
    private const int WritesPerDatabase = 16;

    private readonly CombinedSql _sql = new(run);
    private readonly OperationSender _sender = new(run, cluster);
    private readonly Recoveries _recoveries = new(run, cluster);

    /// <summary>Runs the workload, and returns all databases, each with a checkpoint of its final state.</summary>
    internal async Task<List<AuditedDatabase>> RunAsync()
    {
        if (run.Has(Feature.Conversion))
        {
            await ConvertAsync();
        }

        List<AuditedDatabase> all = [new(run, cluster, DatabaseNames.Default)];
        if (run.Has(Feature.NamedDatabase))
        {
            await cluster.RunAsync("database", "create", "shop");
            all.Add(new(run, cluster, "shop"));
        }

        List<Func<Task>> steps = [];
        List<AuditedDatabase> active = all.FindAll(database => run.Has(database.Kind));
        foreach (AuditedDatabase database in all)
        {
            await SetUpAsync(database);
            steps.AddRange(active.Contains(database) ? StepsOf(database) : []);
        }

        if (run.Has(Feature.ScriptOnAll))
        {
            steps.Add(() => MigrateAsync(all));
        }

        foreach (Feature fault in FeatureCoverage.Faults.Where(run.Has))
        {
            steps.Add(() => WriteAsync(run.Pick(active), fault));
        }

        foreach (Func<Task> step in steps.OrderBy(_ => run.Random.NextUInt64()))
        {
            await step();
        }

        foreach (AuditedDatabase database in active)
        {
            // No restore follows this mistake, so every audit has one to undo.
            await MakeMistakeAsync(database);
            await WriteAsync(database);
            await AwaitStatisticsAsync(database);
            database.Succeeded.Add([database.Kind]);
        }

        return all;
    }

    // The archive then starts with statements, which restores and undos have to replay.
    private async Task ConvertAsync()
    {
        const string Sql =
            "CREATE TABLE heritage(id INTEGER PRIMARY KEY, a); INSERT INTO heritage VALUES (1, random())";
        SqliteDatabase old = (await cluster.FindAsync(DatabaseNames.Default)).Database;
        SqlWritten written = await old.ExecuteOnceAsync(
            new SqlRequest([new SqlStatement(Sql)]),
            HangLimit.Duration,
            TestContext.Current.CancellationToken
        );
        Assert.Equal((null, ReplicationMode.Statements), (written.Answer.FirstFailure, old.Machine.Replication));

        foreach (GraftServer server in cluster.Servers)
        {
            server.Database.Machine.Conversion.IsHeld = false;
        }

        await Poll.UntilAsync(() =>
            cluster.Servers.All(static each => each.Database.Machine.SqlRulesVersion == RuleSets.Newest.Number)
        );

        // A converted database starts without the write lock.
        await cluster.RunAsync("configuration", "set", "write-lock=5s");
        Assert.True(
            (await cluster.QueryAsync(DatabaseNames.Default, "SELECT * FROM heritage")).Results
                is [SqlRows { Count: 1 }]
        );
        run.ClusterFeatures.Add(Feature.Conversion);
    }

    private IEnumerable<Func<Task>> StepsOf(AuditedDatabase database)
    {
        (Feature Feature, Func<Task> Step)[] optional =
        [
            (Feature.ConnectionState, () => RunSessionAsync(database)),
            (Feature.SchemaChanges, () => cluster.RunAsync(["command", "VACUUM", .. database.Flags])),
            (Feature.Statistics, () => cluster.RunAsync(["command", "ANALYZE item", .. database.Flags])),
            (Feature.Accounts, () => AddAccountAsync(database)),
            (Feature.Settings, () => ChangeSettingsAsync(database)),
            (Feature.Snapshots, () => TakeSnapshotsAsync(database)),
            (Feature.EarlierRestore, () => _recoveries.RestoreAsync(database)),
            (Feature.EarlierUndo, () => UndoAsync(database)),
            (Feature.Copies, () => CopyAsync(database)),
        ];
        return
        [
            .. Enumerable.Repeat(() => WriteAsync(database), WritesPerDatabase),
            .. Enumerable.Repeat<Func<Task>>(database.CheckAsync, 2),
            () => MakeMistakeAsync(database),
            .. optional.Where(each => run.Has(each.Feature)).Select(static each => each.Step),
        ];
    }

    private async Task SetUpAsync(AuditedDatabase database)
    {
        if (run.Has(Feature.Accounts))
        {
            await cluster.RunAsync(["user", "add", "app", "read", "write", "--no-password", .. database.Flags]);
            database.Token = (await cluster.RunAsync(["token", "create", "app", .. database.Flags])).Out.Trim();
        }

        // The audit also covers an idle default database, but its features don't count.
        string[] schema = run.Has(database.Kind) ? [.. _sql.Schema()] : [];
        await SetIfAsync(run.Has(Feature.Extension) && schema.Length > 0, NativeExtensions.Setting);
        await SetIfAsync(run.Has(Feature.Statistics), "optimize-interval=1s");
        await SetIfAsync(run.Has(Feature.RowChanges), "changes=on");
        await cluster.RunAsync(["command", "CREATE TABLE ledger(id INTEGER PRIMARY KEY)", .. database.Flags]);
        if (run.Has(Feature.RowChanges))
        {
            // It is paused before its table changes, so it sends nothing.
            string url = $"http://{cluster.Servers[0].Address}/";
            await cluster.RunAsync(["webhook", "add", "audit", url, "--table", "ledger", .. database.Flags]);
            await cluster.RunAsync(["webhook", "pause", "audit", .. database.Flags]);
        }

        // The subscription starts here, so the rest of the schema reaches it as changes.
        await database.CheckAsync();
        database.Checkpoints.Clear();
        foreach (string script in schema)
        {
            await cluster.RunAsync(["command", script, .. database.Flags]);
        }

        await database.CheckAsync();

        Task SetIfAsync(bool condition, string setting) => condition ? SetAsync(database, setting) : Task.CompletedTask;
    }

    private Task<TestTerminal> SetAsync(AuditedDatabase database, string setting) =>
        cluster.RunAsync(["configuration", "set", setting, .. database.Flags]);

    private async Task ChangeSettingsAsync(AuditedDatabase database)
    {
        await SetAsync(database, run.Pick(["time-zone=Europe/Berlin", "time-zone=+05:30"]));
        await SetAsync(database, run.Pick(["write-lock=20s", "write-time-limit=90s", "drop-table-cascade=on"]));
        await SetAsync(database, database.Kind == Feature.NamedDatabase ? "max-size=64MiB" : "default-max-size=96MiB");
        database.Succeeded.Add([Feature.Settings]);
    }

    private async Task MigrateAsync(List<AuditedDatabase> databases)
    {
        const string Script = "CREATE TABLE migration(id INTEGER PRIMARY KEY); INSERT INTO migration VALUES (1)";

        // The audit checks that the copies stay unchanged.
        IEnumerable<string> except = databases.SelectMany(static each =>
            each.Copy is var (name, _) ? ["--except", name] : Array.Empty<string>()
        );
        string[] migrate = ["command", "--all", Script, .. except];
        await cluster.RunAsync([.. migrate, "--dry-run"]);
        await cluster.RunAsync(migrate);
        await cluster.RunAsync(["query", "--all", "SELECT * FROM migration", .. except]);
        foreach (AuditedDatabase database in databases)
        {
            Assert.True(
                (await cluster.QueryAsync(database.Name, "SELECT * FROM migration")).Results is [SqlRows { Count: 1 }]
            );
            await database.CheckAsync();
            database.Succeeded.Add([Feature.ScriptOnAll]);
        }
    }

    private async Task AddAccountAsync(AuditedDatabase database)
    {
        await cluster.RunAsync(["user", "add", "reports", "read:item", "--no-password", .. database.Flags]);
        await cluster.RunAsync(["token", "create", "reports", .. database.Flags]);
        AccountList accounts = (await cluster.FindAsync(database.Name)).Machine.Accounts;
        string revoked = accounts.Tokens.Values.Single(static token => token.User == "reports").Id;
        await cluster.RunAsync(["token", "revoke", revoked, .. database.Flags]);
        database.Succeeded.Add([Feature.Accounts]);
    }

    private async Task TakeSnapshotsAsync(AuditedDatabase database)
    {
        await cluster.RunAsync(["archive", "snapshot", .. database.Flags]);
        foreach (GraftServer server in cluster.Servers)
        {
            await (await cluster.FindAsync(database.Name, server)).Group.TakeSnapshotAsync();
        }

        database.Succeeded.Add([Feature.Snapshots]);
    }

    // The copy stays in the cluster, so later faults, backups and restores include it.
    private async Task CopyAsync(AuditedDatabase database)
    {
        string name = $"copy-of-{database.Name}";
        DatabaseContents expected = (await database.CheckAsync()).Contents;

        await cluster.RunAsync("database", "create", name, "--from", database.Name);

        expected.AssertEqual(await DatabaseContents.ReadAsync(cluster, name), "The copy");
        SqliteStateMachine copy = (await cluster.FindAsync(name)).Machine;

        // A copy is a new database, so it gets the default limit if its source has none.
        long defaultMaxBytes = (await cluster.FindAsync("default")).Machine.DefaultMaxBytes ?? 0;
        Assert.Subset(
            ReplicatedSettings.Read(copy).Select(static each => $"{each}").ToHashSet(StringComparer.Ordinal),
            ReplicatedSettings
                .Read((await cluster.FindAsync(database.Name)).Machine)
                .Where(static each => each.Setting.AppliesTo(isNamed: true))
                .Select(each =>
                    each.Setting == ReplicatedSettings.MaxSize && each.Value is 0L
                        ? each with
                        {
                            Value = defaultMaxBytes,
                        }
                        : each
                )
                .Select(static each => $"{each}")
                .ToHashSet(StringComparer.Ordinal)
        );
        Assert.Empty(copy.Accounts.Accounts);
        Assert.Empty(copy.Accounts.Tokens);
        Assert.Empty(copy.Webhooks.Current);
        database.Copy = (name, expected);
        database.Succeeded.Add([Feature.Copies]);
    }

    private async Task AwaitStatisticsAsync(AuditedDatabase database)
    {
        if (run.Has(Feature.Statistics))
        {
            const string Sql = "SELECT * FROM sqlite_stat1 WHERE tbl = 'measured'";
            await Poll.UntilAsync(async () =>
                (await cluster.QueryAsync(database.Name, Sql)).Results is [SqlRows { Count: > 0 }]
            );
            database.Succeeded.Add([Feature.Statistics]);
        }
    }

    private async Task UndoAsync(AuditedDatabase database)
    {
        await MakeMistakeAsync(database);
        await WriteAsync(database);
        if (await _recoveries.UndoAsync(database, database.Mistakes[^1]))
        {
            database.Succeeded.Add([Feature.EarlierUndo]);
        }
    }

    private async Task MakeMistakeAsync(AuditedDatabase database)
    {
        // A write that an election has interrupted may or may not have taken effect, so try again on new tables.
        while (true)
        {
            int number = run.NextNumber();
            await cluster.RunAsync(["command", _sql.Tables($"victim{number}x"), .. database.Flags]);
            DatabaseContents before = await DatabaseContents.ReadAsync(cluster, database.Name);
            (string sql, DocumentedRefusal? refusal) = _sql.Mistake($"victim{number}x");
            if (await _sender.SendAsync(NewOperation(database) with { Statements = [sql] }))
            {
                database.Mistakes.Add(new(number, sql, before) { Refusal = refusal });
                return;
            }
        }
    }

    private Task<bool> WriteAsync(AuditedDatabase database, Feature? fault = null)
    {
        Operation operation = NewOperation(database) with { Fault = fault };
        for (int left = run.Random.Next(1, 3); left > 0; left--)
        {
            (string[] statements, Feature[] features) = _sql.Write();
            operation = operation.Add(statements, features);
        }

        if (Can(operation.Protocol, Feature.ConnectionState) && run.Random.Chance(500))
        {
            // The state is created before the transaction, and used inside it.
            string[] statements = _sql.WithConnectionState();
            operation = operation.Add([], Feature.ConnectionState) with
            {
                Prelude = statements[0],
                Statements = [statements[1], .. operation.Statements],
            };
        }

        if (run.Has(Feature.GeneratedSql) && run.Random.Chance(500) && _sql.Generated() is [_, ..] generated)
        {
            operation = operation.Add(generated, Feature.GeneratedSql) with { MayFail = true };
        }

        if (operation.Kind == Feature.Optimistic && run.Random.Chance(400))
        {
            operation = operation with { Rival = _sql.Write().Statements };
        }

        return _sender.SendAsync(operation with { RollsBack = operation.Begin is not null && run.Random.Chance(150) });
    }

    private async Task RunSessionAsync(AuditedDatabase database)
    {
        if (Array.FindAll(FeatureCoverage.Protocols, each => Can(each, Feature.ConnectionState)) is [_, ..] protocols)
        {
            await _sender.SendAsync(
                new(database, run.Pick(protocols), null) { Statements = [.. _sql.ConnectionSession()], MayFail = true }
            );
        }
    }

    private bool Can(Feature protocol, Feature feature) =>
        run.Has(protocol) && run.Has(feature) && FeatureCoverage.Supports(protocol, feature);

    private Operation NewOperation(AuditedDatabase database)
    {
        Feature protocol = run.Pick(Array.FindAll(FeatureCoverage.Protocols, run.Has));
        return new(
            database,
            protocol,
            run.Pick<Feature?>([null, .. FeatureCoverage.Transactions.Where(each => Can(protocol, each))])
        );
    }
}
