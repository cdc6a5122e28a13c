namespace Graft.Sqlite.Tests;

/// <summary>The lowest parts of <see cref="EntryPipeline"/>, inside a transaction on a real database.</summary>
internal sealed class OpenEntry : IDisposable
{
    private readonly WriterDatabase _database = new();

    internal OpenEntry(long stepBudget = 100_000, bool isAtomic = false, string schema = "SELECT 1")
    {
        _database.Commit(schema);
        Session.Begin();
        ForeignKeys = new ForeignKeySwitch(Session);
        Progress = new EntryProgress(Session.Hooks.Authorizer, ForeignKeys, isForked: false)
        {
            Head = new SqlCommandHead(isAtomic, BindStrictly: false, stepBudget, SqlFormat.AnswerBytesMin),
        };
        Outcome = new AttemptOutcome(Session, Progress);
        Budget = new EntryBudget(Session, Progress, Outcome);
        Outcome.Begin();
        Budget.Begin(isReplay: false);
    }

    internal WriterSession Session => _database.Writer;

    internal ForeignKeySwitch ForeignKeys { get; }

    internal EntryProgress Progress { get; }

    internal AttemptOutcome Outcome { get; }

    internal EntryBudget Budget { get; }

    public void Dispose()
    {
        Outcome.Dispose();
        Session.RollBack();
        _database.Dispose();
    }
}
