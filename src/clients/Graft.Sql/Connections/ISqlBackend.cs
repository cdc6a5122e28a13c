namespace Graft.Sqlite;

/// <summary>
/// The route from a <see cref="SqlConnection"/> to the database. A backend adds the client's identity, timeouts and
/// result limits, and keeps no SQL state.
/// </summary>
internal interface ISqlBackend
{
    /// <summary>The text that precedes the message of a transaction conflict.</summary>
    string ConflictPrefix => "";

    /// <inheritdoc cref="SqlRequest.TimeLimit"/>
    TimeSpan TimeLimit => TimeSpan.Zero;

    /// <summary>Runs read-only statements. Only a streamed response may have several chunks.</summary>
    ValueTask<SqlResponse> QueryAsync(SqlQuery query, bool isStreamed, CancellationToken cancellation);

    /// <summary>Runs a replicated write at most once.</summary>
    ValueTask<SqlAnswer> WriteAsync(SqlRequest request, CancellationToken cancellation);

    /// <summary>Begins an interactive transaction.</summary>
    ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions options, CancellationToken cancellation);

    /// <summary>Rolls back a transaction if it is open.</summary>
    ValueTask RollbackAsync(SqlTransaction transaction) => transaction.RollbackAsync();
}
