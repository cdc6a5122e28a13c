using System.Text;

namespace Graft.Sqlite;

/// <summary>Forces SQLite to compute the columns of views, which a connection otherwise does on first use.</summary>
/// <remarks>
/// SQLite reports an error in a view, such as an unknown collation, only to the first statement that uses the view
/// (sqlite3ViewGetColumnNames in build.c). <c>ALTER TABLE</c> examines all views while it runs. So one node could
/// reject a statement that another executes, if only one of them had used the view before.
/// </remarks>
internal static class ViewColumns
{
    private const string Views = "SELECT name FROM main.sqlite_master WHERE type='view'";

    /// <summary>
    /// Computes the columns of all views, so that later statements behave the same on every connection.
    /// </summary>
    internal static void ComputeAll(SqliteConnection connection)
    {
        foreach (string view in TableShape.Column(connection, Views).ToArray())
        {
            connection.TryPrepare(
                Encoding.UTF8.GetBytes($"PRAGMA main.table_info({TableShape.Quoted(view)})"),
                keep: false,
                out SqliteStatement? statement,
                out _
            );
            statement?.Dispose();
        }
    }
}
