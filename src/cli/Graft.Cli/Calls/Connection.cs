using System.Diagnostics;
using Graft.Client;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// The client for one command. <see cref="CallAsync"/> converts expected errors to a <see cref="FailureException"/>
/// with all known details.
/// </summary>
internal sealed class Connection : IAsyncDisposable
{
    internal const string NeedsAdministrator =
        "with --database, this command needs an administrator of the default database";

    // Long enough to reach a member on the same continent, without further delaying a command that has already failed.
    private static readonly TimeSpan DescribeTimeout = TimeSpan.FromMilliseconds(500);

    // Keep the backoff short: a user is waiting, and there is only one client.
    private static readonly TimeSpan BackOffMax = TimeSpan.FromMilliseconds(200);

    private readonly Invocation _run;

    internal Connection(Invocation run, GroupId? group = null)
    {
        _run = run;
        var options = new ClientOptions
        {
            Seeds = run.Seeds.Addresses,
            Group = group ?? run.Selection.Id ?? GraftNode.DefaultGroup,
            Database = group is null ? run.Selection.CheckedName : null,
            DefaultTimeout = run.Timeout,
            OutagePatience = run.OutageTimeout,
            BackOffMax = BackOffMax,
            Credential = run.Credential,
        };
        Client = new GraftClient(
            options,
            run.Terminal.Simulated?.Seams ?? ClientSeams.OfMachine(new SocketNetworkOptions { Tls = run.TlsForCalls })
        );
    }

    internal GraftClient Client { get; }

    /// <summary>The duration of the last call.</summary>
    internal TimeSpan Elapsed { get; private set; }

    public ValueTask DisposeAsync() => Client.DisposeAsync();

    /// <summary>Rejects an unknown <c>--database</c> in a command that might not connect to that database.</summary>
    internal static async Task CheckDatabaseAsync(Invocation run, CancellationToken cancellation)
    {
        if (GroupNames.IsDefault(run.DatabaseFlag))
        {
            return;
        }

        try
        {
            await using var connection = new Connection(run.ForSpecifiedDatabase());
            await connection.CallAsync(
                CallKind.Read,
                static async (client, cancel) => await client.DescribeAsync(default, cancel),
                cancellation
            );
        }
        catch (FailureException failed) when (failed.Failure.Code is FailureCode.Unreachable or FailureCode.NoQuorum)
        {
            // The command itself reports an outage.
        }
        catch (FailureException denied) when (denied.Failure.Code == FailureCode.Auth)
        {
            throw new FailureException(denied.Failure with { Facts = denied.Failure.Facts.Add(NeedsAdministrator) });
        }
    }

    /// <summary>Makes a call and converts exceptions to failures. Shows a waiting notice if the call is slow.</summary>
    internal async Task<T> CallAsync<T>(
        CallKind kind,
        Func<GraftClient, CancellationToken, Task<T>> call,
        CancellationToken cancellation
    )
    {
        long start = Stopwatch.GetTimestamp();
        long began = _run.Terminal.Time.GetTimestamp();
        try
        {
            await using WaitNotice notice = WaitNotice.Begin(_run, $"waiting for {_run.Seeds}");
            return await call(Client, cancellation);
        }
        catch (RejectedException missing)
            when (missing.Reason == RejectReason.NoSuchGroup && (_run.Database is not null || Client.IsDropped))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "the database was not found")
                {
                    Facts = [missing.Message.TrimEnd('.')],
                    Outcome = kind == CallKind.Read ? Outcome.None : Outcome.NotApplied,
                    Hints = [$"graft database list{_run.Seeds.CommandSuffix}"],
                }
            );
        }
        catch (Exception thrown)
            when (thrown is GraftException or OperationCanceledException or Sqlite.SqlFormatException)
        {
            // The default timeout depends on the statements, so report the one that has expired, give or take a tenth.
            TimeSpan waited = _run.Terminal.Time.GetElapsedTime(began) * 1.1;
            TimeSpan timeout =
                waited >= _run.LongTimeout ? _run.LongTimeout
                : waited >= _run.WriteTimeout ? _run.WriteTimeout
                : _run.Timeout;
            LeaderlessView? seen = FailureMap.NeedsClusterState(thrown)
                ? (await LeaderlessQuery.QueryAsync(_run, cancellation))?.View
                : null;
            if (FailureMap.Of(thrown, kind, _run.Seeds, timeout, seen) is { } failure)
            {
                failure = FailureMap.WithConnectAdvice(
                    failure,
                    Client.ListConnectErrors(),
                    _run.Seeds,
                    usesTls: _run.TlsForCalls is not null
                );
                failure = SettingsAdvice.AddTo(failure, _run, Client.ListConnectErrors());

                // Nodes identify each other by ID. If the cluster responded, look up the names.
                if (
                    !FailureMap.NeedsClusterState(thrown)
                    && failure.Facts.Any(NodeIdText.IsIn)
                    && await TryDescribeAsync(cancellation) is { } group
                )
                {
                    failure = FailureMap.WithNames(failure, group);
                }

                throw new FailureException(failure) { Seen = seen };
            }

            throw;
        }
        finally
        {
            Elapsed = Stopwatch.GetElapsedTime(start);
        }
    }

    /// <summary>Queries the leader's view of the members.</summary>
    /// <remarks>A call to a frozen leader uses up the timeout, so it is repeated if a successor has emerged.</remarks>
    internal async Task<MembersView> ListMembersAsync(CancellationToken cancellation)
    {
        try
        {
            return await ListAsync();
        }
        catch (FailureException failed) when (failed.Seen is { HasResponsiveLeader: true })
        {
            return await ListAsync();
        }

        Task<MembersView> ListAsync() =>
            CallAsync(CallKind.Read, static (client, cancel) => client.Roster.ListAsync(default, cancel), cancellation);
    }

    /// <summary>Returns a member's view of the cluster, or null if none responds quickly.</summary>
    internal async Task<GroupInfo?> TryDescribeAsync(CancellationToken cancellation)
    {
        try
        {
            return await Client.DescribeAsync(DescribeTimeout, cancellation);
        }
        catch (Exception thrown) when (thrown is GraftException or OperationCanceledException)
        {
            return null;
        }
    }
}
