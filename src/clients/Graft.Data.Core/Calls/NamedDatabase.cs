using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>Finds, creates and drops the database that a connection string names.</summary>
/// <param name="settings">The connection settings.</param>
/// <param name="source">The pool of a data source, or null for that of the connection string.</param>
/// <param name="timeout">The timeout for each operation.</param>
internal sealed class NamedDatabase(GraftConnectionStringBuilder settings, ClusterSource? source, TimeSpan timeout)
{
    // A frozen leader must not use up the whole timeout.
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>Reads linearizably whether the database exists. A timeout or a failed login is an error.</summary>
    internal async Task<bool> ExistsAsync(CancellationToken cancellation)
    {
        CallerContext.Leave();
        return await FindAsync(cancellation) is not null;
    }

    /// <summary>Creates the database unless it exists, and waits until it is open.</summary>
    internal async Task CreateAsync(CancellationToken cancellation)
    {
        CallerContext.Leave();
        await CallAsync(new DatabaseCall(DatabaseOperation.Create, settings.Database, Guid.NewGuid(), 0), cancellation);
    }

    /// <summary>Drops the database and clears its pool. Returns whether the database existed.</summary>
    internal async Task<bool> DropAsync(CancellationToken cancellation)
    {
        CallerContext.Leave();
        GroupId? found = await FindAsync(cancellation);
        if (found is { } group)
        {
            await CallAsync(
                new DatabaseCall(DatabaseOperation.Drop, settings.Database, Guid.Empty, group.Value),
                cancellation
            );
        }

        await (source?.ClearAsync().AsTask() ?? SharedClusters.ClearAsync(settings.ConnectionString));
        return found is not null;
    }

    private async Task<GroupId?> FindAsync(CancellationToken cancellation)
    {
        byte[] query = SqlWire.Encode(new SqlQuery([new SqlStatement("SELECT 1")]));
        for (bool isRetry = false; ; isRetry = true)
        {
            Cluster? cluster = null;
            try
            {
                cluster = await (
                    source?.ConnectAsync(cancellation) ?? SharedClusters.ConnectAsync(settings, cancellation)
                );
                await cluster.QueryAsync(query, ReadConsistency.Linearizable, timeout, cancellation);
                return cluster.Identity.Group;
            }
            catch (RejectedException) when (!isRetry && cluster is { IsDropped: true })
            {
                // The pooled client may belong to an earlier database of this name.
            }
            catch (RejectedException rejected) when (rejected.Reason == RejectReason.NoSuchGroup)
            {
                return null;
            }
            catch (GraftException failed)
            {
                throw FailureMap.Of(failed);
            }
            finally
            {
                await (cluster?.LeaveAsync() ?? default);
            }
        }
    }

    private async Task CallAsync(DatabaseCall call, CancellationToken cancellation)
    {
        var ofDefault = new GraftConnectionStringBuilder(settings.ConnectionString) { Database = null };
        await using ClusterSource root = source?.With(ofDefault) ?? new ClusterSource(ofDefault);
        Cluster? cluster = null;
        try
        {
            cluster = await root.ConnectAsync(cancellation);
            await RepeatAsync(cluster, call, cancellation);
        }
        catch (RejectedException denied) when (denied.Reason == RejectReason.Unauthorized)
        {
            string text = $"Only an administrator of the cluster can create or drop database '{call.Name}'. ";
            throw FailureMap.Of(new RejectedException(denied.Reason, text + denied.Message));
        }
        catch (GraftException failed)
        {
            throw FailureMap.Of(failed);
        }
        finally
        {
            await (cluster?.LeaveAsync() ?? default);
        }
    }

    private async Task RepeatAsync(Cluster cluster, DatabaseCall call, CancellationToken cancellation)
    {
        long began = cluster.Time.GetTimestamp();
        while (true)
        {
            try
            {
                await cluster.CallAsync(call, timeout < AttemptTimeout ? timeout : AttemptTimeout, cancellation);
                return;
            }
            catch (GraftException failed)
                when ((failed is not RejectedException rejected || WriteAttempt.IsPassing(rejected.Reason))
                    && cluster.Time.GetElapsedTime(began) < timeout
                )
            {
                await Task.Delay(RetryDelay, cluster.Time, cancellation);
            }
        }
    }
}
