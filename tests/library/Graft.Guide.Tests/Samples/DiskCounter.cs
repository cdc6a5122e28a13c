using System.Buffers.Binary;
using Graft.Consensus;
using Microsoft.Data.Sqlite;

namespace Graft.Guide.Tests;

// Counts commands. Results, query results and snapshots contain the count as a little-endian 64-bit integer.
sealed class DiskCounter(string path) : IDiskStateMachine, IDisposable
{
    private readonly SqliteConnection _database = new($"Data Source={path};Pooling=False");
    private long _committed;
    private long _pending;

    public LogIndex Durable { get; private set; }

    public ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context)
    {
        _database.Open();
        Execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL");
        Execute("CREATE TABLE IF NOT EXISTS counter(id INTEGER PRIMARY KEY, count INTEGER, applied INTEGER)");
        Execute("CREATE TABLE IF NOT EXISTS graft_rows(key BLOB PRIMARY KEY, value BLOB)");

        using SqliteCommand select = _database.CreateCommand();
        select.CommandText = "SELECT count, applied FROM counter; SELECT key, value FROM graft_rows ORDER BY key";
        using SqliteDataReader reader = select.ExecuteReader();
        if (reader.Read())
        {
            _committed = _pending = reader.GetInt64(0);
            Durable = new LogIndex((ulong)reader.GetInt64(1));
        }

        reader.NextResult();
        List<StateRow> rows = [];
        while (reader.Read())
        {
            rows.Add(new StateRow((byte[])reader[0], (byte[])reader[1]));
        }

        return new(rows);
    }

    public ValueTask ApplyAsync(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            batch.Answer(i, Encode(++_pending));
        }

        return ValueTask.CompletedTask;
    }

    // Stores the application's state and Graft's rows in one transaction.
    public ValueTask CommitAsync(StateCommit commit)
    {
        Execute("BEGIN");
        Execute("REPLACE INTO counter VALUES (1, @p0, @p1)", _pending, (long)commit.Applied.Index.Value);
        if (commit.ReplacesRows)
        {
            Execute("DELETE FROM graft_rows");
        }

        foreach (StateRow row in commit.Rows)
        {
            if (row.Value is { } value)
            {
                Execute("REPLACE INTO graft_rows VALUES (@p0, @p1)", row.Key.ToArray(), value.ToArray());
            }
            else
            {
                Execute("DELETE FROM graft_rows WHERE key = @p0", row.Key.ToArray());
            }
        }

        Execute("COMMIT");
        (_committed, Durable) = (_pending, commit.Applied.Index);
        return ValueTask.CompletedTask;
    }

    // With synchronous = FULL, every commit is already durable.
    public ValueTask CheckpointAsync() => ValueTask.CompletedTask;

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        new(Encode(_committed));

    public ValueTask<IStateImage> CaptureAsync() => new(new Image(Encode(_committed)));

    public async ValueTask RestoreAsync(Stream image)
    {
        byte[] bytes = new byte[sizeof(long)];
        await image.ReadExactlyAsync(bytes);
        _pending = BinaryPrimitives.ReadInt64LittleEndian(bytes); // The next commit stores the restored state.
    }

    public void Dispose() => _database.Dispose();

    private static byte[] Encode(long count)
    {
        byte[] bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, count);
        return bytes;
    }

    private void Execute(string sql, params object[] values)
    {
        using SqliteCommand command = _database.CreateCommand();
        command.CommandText = sql;
        command.Parameters.AddRange(values.Select((value, i) => new SqliteParameter($"@p{i}", value)));
        command.ExecuteNonQuery();
    }

    private sealed class Image(byte[] bytes) : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation) =>
            image.WriteAsync(bytes, cancellation);

        public void Dispose() { }
    }
}
