namespace Graft.Sqlite.Tests;

/// <summary>A database file with two tables, and its writer.</summary>
internal sealed class WriterDatabase : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-writer-").FullName;
    private readonly ConnectionFactory _factory;
    private int _copies;

    internal WriterDatabase()
    {
        var engine = new Engine(SqliteLibrary.Load(null), foreignKeys: true, RuleSets.Newest);
        _factory = new ConnectionFactory(engine, _directory);
        Writer = new WriterSession(_factory.OpenWriter(Path.Combine(_directory, "state.db")), _factory);
        Commit("CREATE TABLE t(a INTEGER PRIMARY KEY, b); CREATE INDEX tb ON t(b); CREATE TABLE u(x, y)");
    }

    internal WriterSession Writer { get; }

    public void Dispose()
    {
        Writer.Dispose();
        _factory.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    internal void Commit(string sql)
    {
        Writer.Begin();
        Writer.Connection.Execute(sql);
        Writer.Commit();
    }

    /// <summary>Copies the current database and opens the copy.</summary>
    internal SqliteConnection Copy()
    {
        string path = Path.Combine(_directory, $"copy-{++_copies}.db");
        using (SqliteConnection target = _factory.OpenCopy(path))
        {
            DatabaseCopy.Copy(Writer.Connection, target, CancellationToken.None);
        }

        return _factory.OpenWriter(path);
    }
}
