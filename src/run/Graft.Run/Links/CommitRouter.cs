using System.Text;
using Graft.Network;
using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Passes the supervisor's messages about databases to each database's queue.</summary>
/// <param name="run">The run that the commits belong to.</param>
/// <param name="databases">The run's databases.</param>
/// <param name="link">The connection to the supervisor.</param>
/// <param name="control">Ends the run.</param>
/// <param name="refused">Called with the reason when a commit is rejected.</param>
internal sealed class CommitRouter(
    PageRun run,
    RunDatabases databases,
    SupervisorLink link,
    IRunControl control,
    Action<string> refused
) : IAsyncDisposable
{
    private readonly CancellationTokenSource _ended = new();

    // The supervisor reuses the position of a database that the application has deleted.
    private readonly (CommitQueue Queue, Task Running)?[] _queues = new (CommitQueue, Task)?[byte.MaxValue + 1];

    // Completes when all queues that were replaced have ended. A new queue may be for one of their databases.
    private Task _replaced = Task.CompletedTask;

    /// <summary>Returns whether <see cref="Add"/> handles messages of this kind.</summary>
    internal static bool Handles(SupervisorMessage kind) =>
        kind
            is SupervisorMessage.Database
                or SupervisorMessage.Pages
                or SupervisorMessage.Dropped
                or SupervisorMessage.Audit
                or SupervisorMessage.Foreign;

    /// <summary>Waits for the queued messages. Call this after the supervisor's last message.</summary>
    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        (CommitQueue Queue, Task Running)[] queues = [.. _queues.OfType<(CommitQueue, Task)>()];
        Array.ForEach(queues, static each => each.Queue.End());
        await Task.WhenAll(queues.Select(static each => each.Running).Append(_replaced));
        _ended.Dispose();
    }

    /// <summary>Takes ownership of a message, and queues it without waiting.</summary>
    /// <exception cref="IOException">The message is invalid.</exception>
    internal void Add(ReceivedSupervisorMessage message)
    {
        int position = message.Header.Database;
        if (message.Kind == SupervisorMessage.Foreign)
        {
            using (message)
            {
                string[] parts = message.Text.Split('\0', 2);
                string name = NameOf(position, parts[0]);
                databases.MarkForeign(name);
                control.Foreign(name, parts[^1]);
                return;
            }
        }

        if (message.Kind == SupervisorMessage.Database)
        {
            ReadOnlyMemory<byte> reported = DatabaseMessage.Read(message.Body.Span).Name;
            string name = NameOf(position, Encoding.UTF8.GetString(reported.Span));
            if (message.IsYes)
            {
                // The file is empty, and its first transaction is about to write it.
                databases.Hints?.Add(FileHint.PromotedEmpty, 0, TreePath.Of(name));
            }

            Bind(position, name);
        }

        CommitQueue queue = _queues[position]?.Queue
            ?? throw new IOException($"The supervisor sent pages for the unknown database {position}.");
        using (InlineWork.GatherInEvent())
        {
            queue.Add(message);
        }
    }

    // A named database keeps its name even if its file is a link to a file with another name.
    private string NameOf(int position, string reported) =>
        position < databases.Named.Count ? databases.Named[position] : reported;

    private void Bind(int position, string name)
    {
        for (int other = 0; other < _queues.Length; other++)
        {
            // End the position's previous database, and this database's queue at its previous position.
            if (_queues[other] is (CommitQueue old, Task running) && (other == position) != (old.Name == name))
            {
                _queues[other] = null;
                old.End();
                _replaced = _replaced.IsCompletedSuccessfully ? running : Task.WhenAll(_replaced, running);
            }
        }

        if (_queues[position] is null)
        {
            var queue = new CommitQueue(run, name, databases, link, control) { Refused = refused };
            _queues[position] = (queue, queue.RunAsync(_replaced, _ended.Token));
        }
    }
}
