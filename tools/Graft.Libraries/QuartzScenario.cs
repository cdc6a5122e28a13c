using Graft.Data;
using Quartz;
using Quartz.Impl.AdoJobStore;
using Quartz.Impl.AdoJobStore.Common;

namespace Graft.Libraries;

/// <summary>Stores a job through one clustered scheduler, and runs it on another.</summary>
internal static class QuartzScenario
{
    private static readonly TaskCompletionSource<string?> Ran = new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal static async Task<string> RunAsync(string connectionString)
    {
        await CreateTablesAsync(connectionString);
        IScheduler first = await CreateAsync(connectionString);
        await first.ScheduleJob(
            JobBuilder.Create<Greeting>().UsingJobData("name", "ann").Build(),
            TriggerBuilder.Create().StartNow().Build()
        );
        await first.Shutdown(waitForJobsToComplete: true);

        IScheduler second = await CreateAsync(connectionString);
        await second.Start();
        string? name = await Ran.Task;
        await second.Shutdown(waitForJobsToComplete: true);
        return $"greeted {name}";
    }

    private static async Task CreateTablesAsync(string connectionString)
    {
        IScheduler setup = await QuartzSchedulerBuilder
            .Create(quartz =>
                quartz.UsePersistentStore(store =>
                    store.UseSqlite(GraftProviderFactory.Instance, connectionString).ProvisionSchema()
                )
            )
            .BuildScheduler();
        await setup.Shutdown();
    }

    private static async Task<IScheduler> CreateAsync(string connectionString) =>
        await QuartzSchedulerBuilder.Create(quartz => Configure(quartz, connectionString)).BuildScheduler();

    private static void Configure(IQuartzBuilder quartz, string connectionString)
    {
        var driver = new DbMetadata
        {
            ProductName = "Graft",
            ParameterNamePrefix = "@",
            BindByName = true,
        };
        quartz.UsePersistentStore(store =>
        {
            store.UseGenericDatabase(GraftProviderFactory.Instance, connectionString, driver);
            store.UseLockHandler<UpdateRowLockHandler>();
            store.UseClustering();
        });
    }

    public sealed class Greeting : IJob
    {
        public ValueTask Execute(IJobExecutionContext context, CancellationToken cancellationToken)
        {
            Ran.SetResult(context.MergedJobDataMap.GetString("name"));
            return default;
        }
    }
}
