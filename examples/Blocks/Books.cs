using Graft.Coordination;
using Microsoft.Data.Sqlite;

/// <summary>One line recorded in the books.</summary>
/// <param name="Account">The account that the line belongs to.</param>
/// <param name="Fence">The writer's fencing token.</param>
/// <param name="Process">The ID of the process that wrote the line.</param>
/// <param name="Text">The text of the line.</param>
internal sealed record Line(string Account, long Fence, int Process, string Text);

/// <summary>
/// A database outside the cluster, which stores the highest fencing token of each account and rejects writes with an
/// older token.
/// </summary>
internal sealed class Books
{
    private readonly string _connection;

    internal Books(string file)
    {
        _connection = new SqliteConnectionStringBuilder { DataSource = file }.ToString();
        using SqliteConnection books = Open();
        using SqliteCommand create = books.CreateCommand();
        create.CommandText = """
            CREATE TABLE IF NOT EXISTS account(name TEXT PRIMARY KEY, fence INTEGER NOT NULL);
            CREATE TABLE IF NOT EXISTS line(
                id INTEGER PRIMARY KEY, account TEXT, fence INTEGER, process INTEGER, text TEXT);
            """;
        create.ExecuteNonQuery();
    }

    /// <returns>False if the account already has a write with a newer fencing token.</returns>
    internal bool Write(string account, FencingNumber fence, string text)
    {
        using SqliteConnection books = Open();
        using SqliteTransaction transaction = books.BeginTransaction();
        using SqliteCommand check = books.CreateCommand();
        check.CommandText = """
            INSERT INTO account(name, fence) VALUES ($account, $fence)
            ON CONFLICT(name) DO UPDATE SET fence = excluded.fence WHERE fence <= excluded.fence
            """;
        check.Parameters.AddWithValue("$account", account);
        check.Parameters.AddWithValue("$fence", fence.Value);
        if (check.ExecuteNonQuery() == 0)
        {
            return false;
        }

        using SqliteCommand write = books.CreateCommand();
        write.CommandText =
            "INSERT INTO line(account, fence, process, text) VALUES ($account, $fence, $process, $text)";
        write.Parameters.AddWithValue("$account", account);
        write.Parameters.AddWithValue("$fence", fence.Value);
        write.Parameters.AddWithValue("$process", Environment.ProcessId);
        write.Parameters.AddWithValue("$text", text);
        write.ExecuteNonQuery();
        transaction.Commit();
        return true;
    }

    internal List<Line> Read()
    {
        using SqliteConnection books = Open();
        using SqliteCommand read = books.CreateCommand();
        read.CommandText = "SELECT account, fence, process, text FROM line ORDER BY id";
        using SqliteDataReader rows = read.ExecuteReader();
        List<Line> lines = [];
        while (rows.Read())
        {
            lines.Add(new Line(rows.GetString(0), rows.GetInt64(1), rows.GetInt32(2), rows.GetString(3)));
        }

        return lines;
    }

    private SqliteConnection Open()
    {
        var books = new SqliteConnection(_connection);
        books.Open();
        return books;
    }
}
