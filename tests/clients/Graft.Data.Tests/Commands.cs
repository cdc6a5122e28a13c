namespace Graft.Data.Tests;

/// <summary>One-line helpers for executing SQL.</summary>
internal static class Commands
{
    internal static int Run(this GraftConnection connection, string sql, params (string Name, object Value)[] values)
    {
        using GraftCommand command = Make(connection, sql, values);
        return command.ExecuteNonQuery();
    }

    internal static object? Ask(
        this GraftConnection connection,
        string sql,
        params (string Name, object Value)[] values
    )
    {
        using GraftCommand command = Make(connection, sql, values);
        return command.ExecuteScalar();
    }

    internal static async Task<int> SendAsync(
        this GraftConnection connection,
        string sql,
        CancellationToken cancellation
    )
    {
        await using GraftCommand command = Make(connection, sql, []);
        return await command.ExecuteNonQueryAsync(cancellation);
    }

    internal static async Task<object?> FetchAsync(
        this GraftConnection connection,
        string sql,
        CancellationToken cancellation
    )
    {
        await using GraftCommand command = Make(connection, sql, []);
        return await command.ExecuteScalarAsync(cancellation);
    }

    private static GraftCommand Make(GraftConnection connection, string sql, (string Name, object Value)[] values)
    {
        GraftCommand command = connection.CreateCommand();
        command.CommandText = sql;
        foreach ((string name, object value) in values)
        {
            command.Parameters.AddWithValue(name, value);
        }

        return command;
    }
}
