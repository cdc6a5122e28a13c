using System.Collections.Concurrent;
using System.Transactions;
using Graft.Client;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>
/// The database transaction of a <see cref="Transaction"/>. All enlisted connections share it, because separate
/// transactions would wait for each other's write lock and couldn't commit together. It outlives those connections.
/// </summary>
/// <remarks>
/// A promotable enlistment commits after all volatile participants have prepared, and decides the outcome. A volatile
/// one would have to prepare as soon as there was a second participant.
/// </remarks>
#pragma warning disable CA1001 // The token source has no timer, and commands may still link to it after the end.
internal sealed class EnlistedTransaction : IPromotableSinglePhaseNotification
#pragma warning restore CA1001
{
    private const string NotDistributed =
        "Graft does not support distributed transactions. All connections in a transaction must use the same cluster, "
        + "database, credentials and Foreign Keys setting. Use a separate TransactionScope for the other connection "
        + "or resource, or add Enlist=False to its connection string.";

    private static readonly ConcurrentDictionary<Transaction, Lazy<EnlistedTransaction>> Active = new();

    private readonly CallSerializer _calls = new();
    private readonly CancellationTokenSource _aborted = new();
    private readonly Cluster _cluster;
    private readonly TransactionMode _mode;
    private readonly TimeSpan _commitTimeout;
    private bool _hasBegun;
    private Exception? _failure;
    private volatile TransactionStatus _status = TransactionStatus.Active;

    private EnlistedTransaction(Transaction transaction, Cluster cluster, Session session, TimeSpan commitTimeout)
    {
        (Transaction, _cluster, Session, _commitTimeout) = (transaction, cluster, session, commitTimeout);
        _mode = transaction.IsolationLevel switch
        {
            IsolationLevel.Snapshot => TransactionMode.Concurrent,
            IsolationLevel.ReadUncommitted => TransactionMode.Deferred,
            _ => TransactionMode.Immediate,
        };
    }

    internal TransactionStatus Status => _aborted.IsCancellationRequested ? TransactionStatus.Aborted : _status;

    internal Transaction Transaction { get; }

    internal Session Session { get; }

    /// <summary>Finds or creates the enlistment. Sends nothing: the first command begins the transaction.</summary>
    /// <exception cref="NotSupportedException">The transaction would become distributed.</exception>
    /// <exception cref="TransactionException">The transaction has ended.</exception>
    internal static EnlistedTransaction Join(Transaction transaction, Session session, TimeSpan commitTimeout)
    {
        Cluster cluster = session.Cluster;
        EnlistedTransaction shared;
        try
        {
            shared = Active.GetOrAdd(transaction, new Lazy<EnlistedTransaction>(Enlist)).Value;
        }
        catch
        {
            Active.TryRemove(transaction, out _);
            throw;
        }

        return IdentityOf(shared._cluster).Equals(IdentityOf(cluster))
            ? shared
            : throw new NotSupportedException(NotDistributed);

        EnlistedTransaction Enlist()
        {
            var created = new EnlistedTransaction(transaction, cluster, session.CreateSibling(cluster), commitTimeout);
            return transaction.EnlistPromotableSinglePhase(created)
                ? created
                : throw new NotSupportedException(NotDistributed);
        }
    }

    /// <inheritdoc cref="Session.ExecuteAsync"/>
    internal async ValueTask<AnswerPart[]> ExecuteAsync(
        BoundStatement[] statements,
        bool isAtomic,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        if (
            Array.Exists(statements, static each =>
                each.Text.Info.Kind is StatementKind.Begin or StatementKind.Commit or StatementKind.Rollback
            )
        )
        {
            throw new InvalidOperationException(
                "BEGIN, COMMIT and ROLLBACK are not allowed while the connection is enlisted in a transaction. "
                    + "Complete or dispose the TransactionScope instead."
            );
        }

        using var running = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _aborted.Token);
        await _calls.EnterAsync(cancellation);
        try
        {
            // A statement such as INSERT OR ROLLBACK also ends the transaction.
            if (Status != TransactionStatus.Active || (_hasBegun && !Session.IsInTransaction))
            {
                throw Ended();
            }

            if (!_hasBegun)
            {
                await Session.BeginAsync(_mode, timeout, running.Token);
                _hasBegun = true;
            }

            return await Telemetry.ExecuteAsync(Session, statements, isAtomic, timeout, running.Token);
        }
        catch (OperationCanceledException) when (_aborted.IsCancellationRequested)
        {
            throw Ended();
        }
        finally
        {
            _calls.Exit();
        }
    }

    /// <summary>Commits or rolls back, unless the transaction has ended, and sets <see cref="Status"/>.</summary>
    internal Task EndAsync(bool isCommit) =>
        _calls.RunAsync(
            async () =>
            {
                if (_status != TransactionStatus.Active)
                {
                    return;
                }

                _status = isCommit ? await CommitAsync() : TransactionStatus.Aborted;
                Active.TryRemove(Transaction, out _);
                await Session.AbandonAsync();
                await _cluster.LeaveAsync();
            },
            CancellationToken.None
        );

    public void Initialize() => _cluster.AddUser();

    public byte[] Promote() => throw new TransactionPromotionException(NotDistributed);

    public void SinglePhaseCommit(SinglePhaseEnlistment singlePhaseEnlistment)
    {
        SyncOverAsync.Wait(() => EndAsync(isCommit: true));
        switch (_status)
        {
            case TransactionStatus.Committed:
                singlePhaseEnlistment.Committed();
                break;
            case TransactionStatus.Aborted:
                singlePhaseEnlistment.Aborted(_failure);
                break;
            default:
                singlePhaseEnlistment.InDoubt(_failure);
                break;
        }
    }

    // After a timeout, a timer's thread calls this method, possibly while a command is running.
    public void Rollback(SinglePhaseEnlistment singlePhaseEnlistment)
    {
        _aborted.Cancel();
        SyncOverAsync.Wait(() => EndAsync(isCommit: false));
        singlePhaseEnlistment.Aborted();
    }

    private static ((ClusterId, GroupId), string, string, string, bool) IdentityOf(Cluster cluster)
    {
        GraftConnectionStringBuilder settings = cluster.Settings;
        return (
            cluster.Identity,
            settings.Username,
            settings.Token,
            settings.ClientCertificate,
            settings.ForeignKeys == false
        );
    }

    private async Task<TransactionStatus> CommitAsync()
    {
        try
        {
            await (_hasBegun ? Telemetry.CommitAsync(Session, _commitTimeout) : Task.CompletedTask);
            return TransactionStatus.Committed;
        }
#pragma warning disable CA1031 // System.Transactions needs an outcome, and passes the exception to the application.
        catch (Exception failed)
#pragma warning restore CA1031
        {
            _failure = failed is GraftException ? FailureMap.Of(failed) : failed;
            return _failure is GraftSqlException { IsOutcomeUnknown: false }
                ? TransactionStatus.Aborted
                : TransactionStatus.InDoubt;
        }
    }

    private TransactionException Ended()
    {
        const string Advice = "Dispose the transaction or its TransactionScope before you run another command.";
        return Status is TransactionStatus.Active or TransactionStatus.Aborted
            ? new TransactionAbortedException(
                $"The connection's transaction timed out or was rolled back. {Advice}",
                _failure
            )
            : new TransactionException($"The connection's transaction has ended. {Advice}", _failure);
    }
}
