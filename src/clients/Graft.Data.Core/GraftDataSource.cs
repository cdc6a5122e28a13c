using System.Data.Common;
using System.Runtime.CompilerServices;
using Graft.Client;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>
/// A source of connections to a cluster that share one client. Use one instance for the whole application.
/// </summary>
/// <remarks>
/// After the data source is disposed, no more connections can open, and the sockets close with the last open
/// connection.
/// </remarks>
public sealed class GraftDataSource : DbDataSource
{
    /// <summary>Creates a data source, which does not connect until the first connection opens.</summary>
    /// <param name="connectionString">
    /// The connection string, such as <c>Host=node1:8080,node2:8080,node3:8080</c>.
    /// </param>
    /// <exception cref="ArgumentException">The connection string is invalid. The message explains why.</exception>
    public GraftDataSource(string connectionString)
    {
        ConnectionString = connectionString;
        Clusters = new ClusterSource(new GraftConnectionStringBuilder(connectionString));
    }

    /// <summary>Creates a data source with a custom client, for simulations.</summary>
    internal GraftDataSource(string connectionString, ClusterSource clusters) =>
        (ConnectionString, Clusters) = (connectionString, clusters);

    /// <inheritdoc/>
    public override string ConnectionString { get; }

    internal ClusterSource Clusters { get; }

    /// <summary>Creates a closed connection.</summary>
    public new GraftConnection CreateConnection() => new(this);

    /// <summary>Creates and opens a connection.</summary>
    /// <exception cref="GraftSqlException">No node responded, or authentication failed.</exception>
    public new GraftConnection OpenConnection()
    {
        GraftConnection connection = CreateConnection();
        connection.Open();
        return connection;
    }

    /// <summary>Creates and opens a connection.</summary>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="GraftSqlException">No node responded, or authentication failed.</exception>
    public new async ValueTask<GraftConnection> OpenConnectionAsync(CancellationToken cancellationToken = default)
    {
        CallerContext.Leave();
        GraftConnection connection = CreateConnection();
        await connection.OpenAsync(cancellationToken);
        return connection;
    }

    /// <summary>
    /// Streams row changes in commit order, each exactly once. Requires <c>graft configuration set changes=on</c>.
    /// </summary>
    /// <remarks>
    /// If a node fails, the stream continues on another node. Once started, the stream also waits out an outage of the
    /// whole cluster. An interrupted copy of the rows starts again with a <see cref="RowChangeKind.Reset"/>.
    /// </remarks>
    /// <param name="options">The tables and the start position. By default, all changes from now on.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <exception cref="ChangeStreamException">
    /// Row changes are off, the position is no longer retained, or a table is missing or not readable.
    /// </exception>
    /// <exception cref="GraftSqlException">No node responded at the start, or authentication failed.</exception>
    public IAsyncEnumerable<RowChange> ReadChangesAsync(
        ChangeStreamOptions? options = null,
        CancellationToken cancellationToken = default
    ) => CallerContext.DetachAsync(ReadChangesCoreAsync(options, cancellationToken));

    private async IAsyncEnumerable<RowChange> ReadChangesCoreAsync(
        ChangeStreamOptions? options,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        Cluster cluster = await MapFailureAsync(
            new ValueTask<Cluster>(Clusters.ConnectAsync(cancellationToken, checksName: true))
        );
        try
        {
            await using IAsyncEnumerator<(IReadOnlyList<RowChange> Changes, long? Position)> pages = cluster
                .NewChangeReader()
                .ReadAsync(options ?? new ChangeStreamOptions(), cancellationToken)
                .GetAsyncEnumerator(cancellationToken);
            while (await MapFailureAsync(pages.MoveNextAsync()))
            {
                foreach (RowChange change in pages.Current.Changes)
                {
                    yield return change;
                }
            }
        }
        finally
        {
            await cluster.LeaveAsync();
        }
    }

    /// <inheritdoc/>
    protected override DbConnection CreateDbConnection() => CreateConnection();

    /// <inheritdoc/>
    protected override DbBatch CreateDbBatch() =>
        new GraftBatch { Source = this, Timeout = new GraftConnectionStringBuilder(ConnectionString).DefaultTimeout };

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            SyncOverAsync.Wait(() => Clusters.DisposeAsync().AsTask());
        }

        base.Dispose(disposing);
    }

    /// <inheritdoc/>
    protected override async ValueTask DisposeAsyncCore()
    {
        CallerContext.Leave();
        await Clusters.DisposeAsync();
        await base.DisposeAsyncCore();
    }

    private static async ValueTask<T> MapFailureAsync<T>(ValueTask<T> call)
    {
        try
        {
            return await call;
        }
        catch (Exception thrown) when (thrown is not ChangeStreamException && FailureMap.CanMap(thrown))
        {
            throw FailureMap.Of(thrown);
        }
    }
}
