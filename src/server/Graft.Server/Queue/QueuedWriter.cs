using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Writes the queue's requests exactly once, retrying as often as needed.</summary>
/// <remarks>
/// Uses a replicated session, so a retry with the same sequence number gets the original result. Supports one write at
/// a time.
/// </remarks>
internal sealed class QueuedWriter(GraftGroup group, ISqlDatabase database)
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromHours(24);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private ulong _session;
    private ulong _sequence = 1;

    /// <summary>Writes a request, retrying while the failure may be transient.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellation">Canceled when the queue shuts down, which abandons the write.</param>
    /// <exception cref="GraftException">
    /// The write failed permanently, or its outcome can no longer be determined.
    /// </exception>
    /// <exception cref="OperationCanceledException">The write was canceled.</exception>
    internal async Task<SqlWritten> WriteAsync(SqlRequest request, CancellationToken cancellation)
    {
        // The leader can't see the writes that wait in this node's queue, so a time limit would never stop this one.
        if (database.Machine is { HasWriteTimeLimit: true })
        {
            request = request with { StepBudget = WriteAllowance.Enforced(request.StepBudget) };
        }

        bool mayBeApplied = false;
        while (true)
        {
            try
            {
                if (_session == 0)
                {
                    _session = await group.Sessions.OpenOwnAsync(Lifetime);
                    _sequence = 1;
                }

                var options = new WriteOptions
                {
                    Session = _session,
                    Sequence = _sequence,
                    AnsweredBelow = _sequence,
                };
                SqlWritten written = await database.ExecuteAsync(request, options, cancellation);
                _sequence++;
                return written;
            }
            catch (Exception expired)
                when (!mayBeApplied
                    && expired is SessionExpiredException or RejectedException { Reason: RejectReason.SessionExpired }
                )
            {
                _session = 0;
                continue;
            }
            catch (RejectedException transient) when (WriteAttempt.IsPassing(transient.Reason))
            {
                // This attempt had no effect, for example because there is no leader. Retry after a pause.
            }
            catch (UnknownOutcomeException unknown) when (!unknown.IsAnswerLost && !unknown.IsForgotten)
            {
                mayBeApplied |= _session != 0;
            }
            catch (RejectedException rejected) when (mayBeApplied && rejected.Reason != RejectReason.Fenced)
            {
                // Return no write ID, because the entry's result includes the results of other clients' requests.
                _session = 0;
                throw new UnknownOutcomeException(
                    $"An earlier attempt of the write may have been applied. The retry failed: {rejected.Message}",
                    default
                );
            }
            catch (GraftException)
            {
                // The sequence number may have been consumed, so start a new session.
                _session = 0;
                throw;
            }

            await Task.Delay(Pause, cancellation);
        }
    }
}
