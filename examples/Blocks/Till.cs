using System.Globalization;
using Graft.Coordination;

/// <summary>A scheduled job that counts the till at fixed intervals and records each run in the books.</summary>
internal sealed class Till(Books books) : IScheduledJob
{
    public Task RunAsync(ScheduledRun run, CancellationToken ended)
    {
        string due = run.Due.ToString("O", CultureInfo.InvariantCulture);
        books.Write("till", run.Fence, $"{due} missed {run.Missed.Length}{(run.IsRepeated ? " again" : "")}");
        return Task.CompletedTask;
    }
}
