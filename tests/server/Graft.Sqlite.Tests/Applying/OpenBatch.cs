using Graft.Consensus;
using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>A <see cref="BatchEntries"/> on a database with the table <c>t(a INTEGER PRIMARY KEY, b)</c>.</summary>
internal sealed class OpenBatch : IDisposable
{
    private readonly WriterDatabase _database = new();
    private readonly EntryExecutor _executor;

    internal OpenBatch()
    {
        Session.ReloadSchema();
        _executor = new EntryExecutor(Session);
        var corruption = new CorruptionCheck(_database.Copy, new VirtualTime());
        Entries = new BatchEntries(Session, _executor, new ExpensiveStatementCache(), corruption);
        Entries.Open();
    }

    internal static AppliedAt At => new(new LogIndex(1), TestDatabase.Start, 1);

    internal WriterSession Session => _database.Writer;

    internal BatchEntries Entries { get; }

    internal string? Keys => Session.Connection.Scalar("SELECT group_concat(a) FROM t NOT INDEXED");

    internal static byte[] BodyOf(byte[] command)
    {
        SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body);
        return body.ToArray();
    }

    internal static byte[] BodyOf(string sql) => BodyOf(SqlCommandCodec.Encode(TestDatabase.Request(sql)));

    internal SqlAnswer Apply(string sql) => Apply(BodyOf(sql));

    internal SqlAnswer Apply(byte[] body) =>
        SqlAnswerCodec.Decode(Entries.Apply(SqlCommandKind.Statements, body, At, rights: null));

    public void Dispose()
    {
        Session.RollBack();
        _executor.Dispose();
        _database.Dispose();
        WriterHooks.Leave();
    }
}
