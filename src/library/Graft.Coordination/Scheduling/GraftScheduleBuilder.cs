using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;

namespace Graft.Coordination;

/// <summary>Defines an application's scheduled jobs. All nodes should define the same jobs.</summary>
public sealed class GraftScheduleBuilder
{
    // Limited because every log entry about a job contains the name.
    private const int NameMax = 200;

    private readonly Dictionary<string, ScheduledJob> _jobs = new(StringComparer.Ordinal);

    internal GraftScheduleBuilder() { }

    internal IReadOnlyCollection<ScheduledJob> Jobs => _jobs.Values;

    /// <summary>
    /// Adds a job that runs at a fixed interval. The first run is one interval after the job is first registered with
    /// the cluster.
    /// </summary>
    /// <param name="interval">The interval. Must be at least one second.</param>
    /// <param name="name">
    /// The name under which the cluster tracks the job. Must be unique, stable across releases, and at most 200
    /// characters long.
    /// </param>
    /// <param name="run">Runs the job. The token is canceled when the node loses leadership or stops.</param>
    /// <returns>This builder, for chaining.</returns>
    /// <exception cref="ArgumentException">
    /// The interval is too short, or the name is empty, too long or already used.
    /// </exception>
    public GraftScheduleBuilder Every(
        TimeSpan interval,
        string name,
        Func<ScheduledRun, CancellationToken, Task> run
    ) => Add(name, JobTimes.Every(interval), run);

    /// <summary>
    /// Adds a job that runs at a fixed interval, implemented by a class that is resolved from the service container for
    /// each run.
    /// </summary>
    /// <typeparam name="TJob">The job's class.</typeparam>
    /// <inheritdoc cref="Every(TimeSpan, string, Func{ScheduledRun, CancellationToken, Task})"/>
    public GraftScheduleBuilder Every<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob
    >(TimeSpan interval, string name)
        where TJob : class, IScheduledJob => Every(interval, name, RunAsync<TJob>);

    /// <summary>Adds a job that runs on a cron schedule.</summary>
    /// <param name="expression">
    /// Minute, hour, day of month, month and day of week, as in <c>30 3 * * MON-FRI</c>. An optional leading sixth
    /// field gives the seconds. A time skipped by daylight saving time runs right after the transition. A repeated time
    /// runs once, unless the second, minute or hour field contains <c>*</c>, a range or a step.
    /// </param>
    /// <param name="name">
    /// The name under which the cluster tracks the job. Must be unique, stable across releases, and at most 200
    /// characters long.
    /// </param>
    /// <param name="run">Runs the job. The token is canceled when the node loses leadership or stops.</param>
    /// <param name="timeZone">A time zone such as <c>Europe/Zurich</c>. The default is UTC.</param>
    /// <returns>This builder, for chaining.</returns>
    /// <exception cref="ArgumentException">
    /// The expression is invalid, or the name is empty, too long or already used.
    /// </exception>
    /// <exception cref="TimeZoneNotFoundException">The time zone is not known on this machine.</exception>
    public GraftScheduleBuilder Cron(
        string expression,
        string name,
        Func<ScheduledRun, CancellationToken, Task> run,
        string? timeZone = null
    ) => Add(name, JobTimes.Cron(expression, FindZone(timeZone)), run);

    /// <summary>
    /// Adds a job that runs on a cron schedule, implemented by a class that is resolved from the service container for
    /// each run.
    /// </summary>
    /// <typeparam name="TJob">The job's class.</typeparam>
    /// <inheritdoc cref="Cron(string, string, Func{ScheduledRun, CancellationToken, Task}, string?)"/>
    public GraftScheduleBuilder Cron<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob
    >(string expression, string name, string? timeZone = null)
        where TJob : class, IScheduledJob => Cron(expression, name, RunAsync<TJob>, timeZone);

    private static TimeZoneInfo FindZone(string? name) =>
        name is null ? TimeZoneInfo.Utc : TimeZoneInfo.FindSystemTimeZoneById(name);

    private static Task RunAsync<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob>(
        ScheduledRun run,
        CancellationToken ended
    )
        where TJob : class, IScheduledJob =>
        ActivatorUtilities.GetServiceOrCreateInstance<TJob>(run.Services).RunAsync(run, ended);

    private GraftScheduleBuilder Add(string name, JobTimes times, Func<ScheduledRun, CancellationToken, Task> run)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentNullException.ThrowIfNull(run);
        if (name.Length > NameMax)
        {
            throw new ArgumentException(
                $"A job name must be at most {NameMax} characters long, but this one has {name.Length}.",
                nameof(name)
            );
        }

        return _jobs.TryAdd(name, new ScheduledJob(name, times, run))
            ? this
            : throw new ArgumentException(
                $"A job named '{name}' already exists. Job names must be unique.",
                nameof(name)
            );
    }
}
