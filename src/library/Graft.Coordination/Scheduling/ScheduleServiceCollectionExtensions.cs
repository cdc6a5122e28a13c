using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Graft.Coordination;

/// <summary>Extension methods for adding scheduled jobs that run once per cluster.</summary>
public static class ScheduleServiceCollectionExtensions
{
    /// <summary>Adds scheduled jobs. Each run takes place on one node, the leader.</summary>
    /// <remarks>
    /// May be called several times. <see cref="IGraftSchedule"/> reports the jobs' status. An application outside the
    /// cluster can also read the status, by calling this method without <paramref name="configure"/>.
    /// </remarks>
    /// <param name="services">The service collection.</param>
    /// <param name="configure">Defines the jobs.</param>
    /// <returns>The service collection, for chaining.</returns>
    public static IServiceCollection AddGraftSchedule(
        this IServiceCollection services,
        Action<GraftScheduleBuilder>? configure = null
    )
    {
        services.AddCoordination().TryAddSingleton<IGraftSchedule, GraftSchedule>();
        if (configure is null)
        {
            return services;
        }

        // Share one builder between all calls, so that duplicate names are detected here.
        ServiceDescriptor? known = services.LastOrDefault(static service =>
            service.ServiceType == typeof(GraftScheduleBuilder)
        );
        var builder = (GraftScheduleBuilder?)known?.ImplementationInstance;
        if (builder is null)
        {
            builder = new GraftScheduleBuilder();
            services.AddSingleton(builder);
            services.TryAddSingleton(static provider =>
                ActivatorUtilities.CreateInstance<Scheduler>(
                    provider,
                    provider.GetRequiredService<GraftScheduleBuilder>().Jobs
                )
            );
            services.AddLeaderService<Scheduler>();
        }

        configure(builder);
        return services;
    }
}
