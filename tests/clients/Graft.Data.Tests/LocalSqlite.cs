using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Graft.Data.Tests;

/// <summary>Microsoft.Data.Sqlite on an in-memory database, as the test oracle for Graft.Data.</summary>
internal static class LocalSqlite
{
    static LocalSqlite() => raw.SetProvider(new SQLite3Provider_e_sqlite3());

    internal static SqliteConnection Open(string path = ":memory:")
    {
        var connection = new SqliteConnection($"Data Source={path};Pooling=False");
        connection.Open();
        return connection;
    }
}
