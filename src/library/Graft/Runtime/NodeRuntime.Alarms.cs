using Graft.Storage;

namespace Graft;

/// <content>Reports storage failures to the groups, and alarms to the application.</content>
internal sealed partial class NodeRuntime
{
    /// <summary>Checks the node's files. Null if no other process can change the disk.</summary>
    internal FileWatch? Files => _seams.Disk.Tracking() is { } files ? new FileWatch(this, _log, files) : null;

    // All groups share the log. Each group makes a final attempt to transfer leadership.
    public void ReportStorage(StorageFailedException failure)
    {
        if (_failed.TrySetResult(failure))
        {
            Scheduler.Post(
                new Ending(() =>
                {
                    foreach (GroupActor group in AllGroups())
                    {
                        group.StorageFailed(failure);
                    }

                    Scheduler.Start(() => _ = EndSoonAsync($"The log of this node has failed. {failure.Message}"));
                })
            );
        }
    }

    private void ReportPause(TimeSpan pause, TimeSpan collecting)
    {
        Meters.PauseDuration.RecordSafely(pause.TotalSeconds);
        Events?.Paused(pause, collecting);
    }

    // Post the callback as a separate work item, because application code must never run inside a group's actor.
    private void Alarm(GroupAlarm alarm, Exception? exception = null)
    {
        Events?.Alarmed(alarm.Kind, alarm.Message, exception);
        if (Callbacks.Alarmed is { } alarmed)
        {
            Scheduler.Post(new AlarmWorkItem(alarmed, alarm, Events));
        }
    }

    private sealed class Ending(Action end) : IThreadPoolWorkItem
    {
        public void Execute() => end();
    }

    private sealed class AlarmWorkItem(Action<GroupAlarm> alarmed, GroupAlarm alarm, NodeEvents? events)
        : IThreadPoolWorkItem
    {
        public void Execute()
        {
            try
            {
                alarmed(alarm);
            }
#pragma warning disable CA1031 // An unhandled application exception would terminate the process.
            catch (Exception thrown)
#pragma warning restore CA1031
            {
                events?.CallbackThrew(thrown);
            }
        }
    }
}
