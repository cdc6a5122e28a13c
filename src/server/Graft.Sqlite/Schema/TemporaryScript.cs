namespace Graft.Sqlite;

/// <summary>Turns a <see cref="TemporaryImage"/> into the statements that recreate it.</summary>
internal static class TemporaryScript
{
    /// <summary>Runs one statement, with the checks that apply to a client's SQL.</summary>
    /// <param name="sql">The statement. All rows of a table use the same array.</param>
    /// <param name="values">The positional parameters.</param>
    /// <returns>The statement's error, or null.</returns>
    internal delegate SqlFailure? Runner(byte[] sql, ReadOnlySpan<SqlValue> values);

    /// <summary>Recreates the objects in a connection's empty temporary schema.</summary>
    /// <returns>The first error, or null.</returns>
    internal static SqlFailure? Run(SqliteConnection connection, TemporaryImage image, Runner run)
    {
        // A child row may precede its parent.
        bool enforcedKeys = connection.Scalar("PRAGMA foreign_keys") == "1";
        EnforceForeignKeys(connection, isOn: false);
        try
        {
            // The inserts into the other tables change sqlite_sequence, so it comes last.
            foreach (TemporaryObject each in image.Objects.OrderBy(static each => each.IsSequence))
            {
                if (Create(each, run) is { } failure && !IsObsolete(each, failure))
                {
                    return failure with { Message = ConnectionErrors.NotRestored(failure.Message) };
                }
            }

            return null;
        }
        finally
        {
            EnforceForeignKeys(connection, enforcedKeys);
        }
    }

    /// <summary>Sets <c>SQLITE_DBCONFIG_ENABLE_FKEY</c>, which unlike the pragma works in a transaction.</summary>
    internal static void EnforceForeignKeys(SqliteConnection connection, bool isOn)
    {
        const int EnableForeignKeys = 1002;
        connection.Library.Configure(connection.Handle, EnableForeignKeys, isOn ? 1 : 0);
    }

    // SQLite also ignores a temporary trigger whose table another connection has dropped (orphanTrigger in trigger.c).
    // sqlite_sequence outlives the last table with AUTOINCREMENT, but can't be created without one.
    private static bool IsObsolete(TemporaryObject each, SqlFailure failure) =>
        (each.Kind == TemporaryKind.Trigger || each.IsSequence)
        && SqliteMessages.MissingTable(failure.Message) is not null;

    private static SqlFailure? Create(TemporaryObject each, Runner run)
    {
        SqlFailure? failure = run(each.IsSequence ? [.. "DELETE FROM temp.sqlite_sequence"u8] : each.CreateSql(), []);
        byte[] insert = NameText.Bytes(
            $"INSERT OR ABORT INTO temp.{TableShape.Quoted(each.Name)}"
                + $"({string.Join(',', each.Columns.Select(TableShape.Quoted))}) "
                + $"VALUES({string.Join(',', each.Columns.Select(static _ => '?'))})"
        );
        var row = new SqlValue[each.Columns.Count];
        for (ReadOnlyMemory<byte> rest = each.Rows; failure is null && !rest.IsEmpty; )
        {
            rest = TemporaryObject.ReadRow(rest, row);
            failure = run(insert, row);
        }

        return failure;
    }
}
