using System.Data.Common;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;

namespace Graft.EntityFrameworkCore;

/// <summary>
/// The pragma that disables foreign key enforcement while tables are dropped. The pragma is sent in the same request as
/// the drops, and the server checks all keys at the end of that request.
/// </summary>
internal static class ForeignKeySwitch
{
    /// <summary>The statement that disables enforcement.</summary>
    internal const string Off = "PRAGMA foreign_keys = 0;";

    /// <summary>The statement that enables enforcement.</summary>
    internal const string On = "PRAGMA foreign_keys = 1;";

    /// <summary>Returns whether a command is one of these two pragmas, as the SQLite generator writes them.</summary>
    /// <param name="command">A migration command.</param>
    internal static bool Is(MigrationCommand command) => command.CommandText.AsSpan().Trim() is Off or On;

    /// <summary>
    /// Re-enables enforcement after a failure. The connection remembers the setting, and the statement that would have
    /// re-enabled enforcement never ran.
    /// </summary>
    /// <param name="connection">An open connection.</param>
    internal static void TurnOn(IRelationalConnection connection)
    {
        using DbCommand command = connection.DbConnection.CreateCommand();
        command.CommandText = On;
        command.Transaction = connection.CurrentTransaction?.GetDbTransaction();
        command.ExecuteNonQuery();
    }
}
