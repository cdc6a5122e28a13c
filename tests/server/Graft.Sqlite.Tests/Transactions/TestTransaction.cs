namespace Graft.Sqlite.Tests;

/// <summary>An interactive transaction on a copy of a database, which stands in for a node's fork.</summary>
internal sealed class TestTransaction : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-open-").FullName;
    private readonly TestDatabase _database;
    private readonly ConnectionFactory _factory;
    private readonly WriterSession _session;
    private readonly TransactionHead _head;

    private TestTransaction(
        TestDatabase database,
        byte[] image,
        TransactionHead head,
        StatementRights? rights,
        SqlRules rules
    )
    {
        (_database, _head) = (database, head);
        string path = Path.Combine(_directory, "fork.db");
        File.WriteAllBytes(path, image);
        _factory = new ConnectionFactory(new Engine(SqliteLibrary.Load(null), foreignKeys: true, rules), _directory);
        _session = new WriterSession(_factory.OpenWriter(path), _factory, database.ReplicatesEffects);
        Run = new TransactionRun(_session);
        Run.Begin(head, rights);
    }

    internal TransactionRun Run { get; }

    public void Dispose()
    {
        Run.Dispose();
        _session.Dispose();
        _factory.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>Begins a transaction on the currently committed state.</summary>
    internal static async Task<TestTransaction> BeginAsync(
        TestDatabase database,
        Func<TransactionHead, TransactionHead>? change = null,
        StatementRights? rights = null,
        SqlRules? rules = null
    )
    {
        var head = new TransactionHead(
            TestDatabase.TimeOf(database.Index).AddMilliseconds(250),
            TestDatabase.SeedOf(database.Index + 1000),
            SqlRequest.DefaultStepBudget,
            ForeignKeysOff: false
        );
        return new TestTransaction(
            database,
            await database.FileAsync(),
            change?.Invoke(head) ?? head,
            rights,
            rules ?? (database.ReplicatesEffects ? RuleSets.Newest : RuleSets.LastForStatements)
        );
    }

    /// <summary>Runs a call with one SQL string.</summary>
    /// <returns>The result, formatted by <see cref="TestDatabase.Text(SqlAnswer)"/>.</returns>
    internal string Execute(string sql, params SqlValue[] values) => Execute(TestDatabase.Request(sql, values));

    /// <summary>Runs a call.</summary>
    internal string Execute(SqlRequest request) =>
        TestDatabase.Text(SqlWire.DecodeAnswer(Run.Call(SqlCommandCodec.EncodeCall(request))));

    /// <summary>Rolls back and begins a new transaction on the same copy, from the same starting state.</summary>
    internal void BeginAgain()
    {
        Run.RollBack();
        Run.Begin(_head, rights: null);
    }

    /// <summary>Applies the commit command, as every node does.</summary>
    /// <returns>The rejection, or an empty string if the transaction committed.</returns>
    internal async Task<string> CommitAsync()
    {
        Assert.Null(Run.WhyNotCommit());
        return await CommitAsync(_database, Run.Command());
    }

    internal static async Task<string> CommitAsync(TestDatabase database, byte[] command)
    {
        SqlAnswer answer = SqlWire.DecodeAnswer((await database.ApplyCommandsAsync(command))[0]);
        await database.CommitAsync();
        return answer.Refusal is { } refusal ? $"{refusal.Code}: {refusal.Message}" : "";
    }
}
