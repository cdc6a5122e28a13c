using Graft.Storage;

namespace Graft;

/// <summary>
/// Synchronous writes to a log that has no other writer, because the node is offline or has not started yet.
/// </summary>
internal static class LogWrites
{
    /// <summary>Writes and fsyncs.</summary>
    /// <exception cref="IOException">The disk is full.</exception>
    internal static void MakeDurable(this WriteAheadLog log, LogWrite write) => log.MakeDurable([write]);

    /// <summary>
    /// Stores the writes as one batch with one fsync. The operation is atomic unless the writes exceed the batch size.
    /// </summary>
    /// <exception cref="IOException">The disk is full.</exception>
    internal static void MakeDurable(this WriteAheadLog log, IReadOnlyCollection<LogWrite> writes)
    {
        foreach (LogWrite write in writes)
        {
            StageOutcome outcome = log.Stage(write);
            while (outcome == StageOutcome.BatchFull)
            {
                log.Write();
                log.Flush();
                outcome = log.Stage(write);
            }

            if (outcome == StageOutcome.NoSpace)
            {
                throw new IOException(
                    "The disk is full. Free some disk space and restart the node. No data has been lost."
                );
            }
        }

        if (log.HasStaged)
        {
            log.Write();
            log.Flush();
        }
    }
}
