using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>A database with its writer and its forks, and plain copies that the forks are compared with.</summary>
internal sealed class ForkedDatabase : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-forks-").FullName;
    private readonly ConnectionFactory _factory;
    private int _copies;

    /// <summary>Creates a database with two tables.</summary>
    /// <param name="disk">The disk to use, or null for the real one.</param>
    /// <param name="bytesMax">The maximum number of bytes retained for forks.</param>
    internal ForkedDatabase(IDisk? disk = null, long bytesMax = 1 << 30)
    {
        var engine = new Engine(SqliteLibrary.Load(null), foreignKeys: true, RuleSets.Newest);
        _factory = new ConnectionFactory(
            engine,
            _directory,
            disk is null ? null : new DiskVfs(engine.Library, disk, new VirtualTime())
        );
        string path = Path.Combine(_directory, "state.db");
        Writer = new WriterSession(_factory.OpenWriter(path), _factory);
        Forks = new ForkStore(_factory, path, bytesMax);
        Commit("CREATE TABLE t(a INTEGER PRIMARY KEY, b); CREATE INDEX tb ON t(b); CREATE TABLE u(x, y)");
    }

    internal WriterSession Writer { get; }

    internal ForkStore Forks { get; }

    /// <summary>The number of leftover temporary files.</summary>
    internal int TemporaryFiles => Directory.GetFiles(_directory, "*.tmp").Length;

    public void Dispose()
    {
        Forks.Dispose();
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

    internal void Checkpoint(string mode) => Writer.Connection.Execute($"PRAGMA wal_checkpoint({mode})");

    internal Fork Take() => Forks.Take(Writer.Connection);

    /// <summary>Copies the current database and opens the copy the same way as a fork.</summary>
    internal SqliteConnection Copy()
    {
        string path = Path.Combine(_directory, $"copy-{++_copies}.db");
        using (SqliteConnection target = _factory.OpenCopy(path))
        {
            DatabaseCopy.Copy(Writer.Connection, target, CancellationToken.None);
        }

        return _factory.OpenWriter(path);
    }

    /// <summary>Returns everything the connection sees, through tables and indexes, as one string.</summary>
    internal static string Contents(SqliteConnection connection) =>
        string.Join(
            '\n',
            connection.Scalar(All("name || ifnull(sql, '')", "SELECT * FROM sqlite_master ORDER BY name")),
            connection.Scalar(All("a || ':' || length(b) || substr(b, 1, 20)", "SELECT * FROM t ORDER BY a")),
            connection.Scalar(All("a", "SELECT a FROM t INDEXED BY tb ORDER BY b, a")),
            connection.Scalar(All("quote(x) || quote(y)", "SELECT * FROM u ORDER BY rowid"))
        );

    private static string All(string what, string rows) => $"SELECT group_concat({what}) FROM ({rows})";
}
