using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Graft.Consensus;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Graft;

/// <summary>Extension methods that add a Graft node to a host.</summary>
public static class GraftServiceCollectionExtensions
{
    /// <summary>
    /// Adds a node with a replicated state machine. Commands and results are serialized as JSON using reflection.
    /// </summary>
    /// <remarks>
    /// Registers <see cref="IRaftNode{TMachine, TCommand, TResult}"/>, through which the application uses the state
    /// machine, and <see cref="RaftNode{TMachine, TCommand, TResult}"/>, which also exposes the node. If the host calls
    /// <c>AddHealthChecks()</c>, the checks <see cref="GraftLiveness"/> and <see cref="GraftReadiness"/> are included,
    /// tagged <c>live</c> and <c>ready</c>. The node starts and stops with the host. Startup runs in the background,
    /// because joining may take minutes, and calls wait until the node has started. A node that cannot start (invalid
    /// options, another node's directory, a port in use) or that fails later logs the reason and stops the host with
    /// exit code 1. A node that was removed and asked to stop stops the host with exit code 0.
    /// </remarks>
    /// <param name="services">The host's service collection.</param>
    /// <param name="section">
    /// The configuration section with the <see cref="GraftOptions"/>. They are validated when the host starts, before
    /// any socket is opened.
    /// </param>
    /// <exception cref="InvalidOperationException">A node has already been added. A host can have only one.</exception>
    /// <typeparam name="TMachine">The state machine type. The container creates one instance per group.</typeparam>
    /// <typeparam name="TCommand">The type of the replicated commands.</typeparam>
    /// <typeparam name="TResult">The type of the commands' results.</typeparam>
    /// <returns>The same service collection, for chaining.</returns>
    [RequiresUnreferencedCode(
        "JSON serialization uses reflection. In trimmed applications, pass the JsonTypeInfo of both types."
    )]
    [RequiresDynamicCode(
        "JSON serialization uses reflection. In Native AOT applications, pass the JsonTypeInfo of both types."
    )]
    public static IServiceCollection AddGraft<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMachine,
        TCommand,
        TResult
    >(this IServiceCollection services, IConfiguration section)
        where TMachine : class, IStateMachine<TCommand, TResult> =>
        services.AddGraft<TMachine, TCommand, TResult>(
            section,
            JsonSerializerOptions.Web.GetTypeInfo<TCommand>(),
            JsonSerializerOptions.Web.GetTypeInfo<TResult>()
        );

    /// <summary>
    /// Adds a node with a replicated state machine. Commands and results are serialized as JSON using source-generated
    /// code.
    /// </summary>
    /// <param name="services">The host's service collection.</param>
    /// <param name="section">The configuration section with the <see cref="GraftOptions"/>.</param>
    /// <param name="commands">The JSON metadata for commands.</param>
    /// <param name="results">The JSON metadata for results.</param>
    /// <inheritdoc cref="AddGraft{TMachine, TCommand, TResult}(IServiceCollection, IConfiguration)"
    /// path="/*[not(self::param)]"/>
    public static IServiceCollection AddGraft<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMachine,
        TCommand,
        TResult
    >(
        this IServiceCollection services,
        IConfiguration section,
        JsonTypeInfo<TCommand> commands,
        JsonTypeInfo<TResult> results
    )
        where TMachine : class, IStateMachine<TCommand, TResult>
    {
        var hosted = new HostedNode();
        AddNode(services, section, hosted, (provider, group) =>
            new TypedStateMachine<TCommand, TResult>(
                CreateMachine<TMachine>(provider, group),
                commands,
                results,
                warn: reason => MachineEvents.Partial(provider.GetRequiredService<ILogger<GraftNode>>(), group, reason)
            )
            {
                OwnsMachine = group != GraftNode.DefaultGroup,
            }
        );
        return AddTypedNode(services, new RaftNode<TMachine, TCommand, TResult>(commands, results, hosted));
    }

    /// <summary>
    /// Adds a node with a replicated state machine. Commands and results are serialized in a format of your choice,
    /// such as MemoryPack or Protocol Buffers.
    /// </summary>
    /// <param name="services">The host's service collection.</param>
    /// <param name="section">The configuration section with the <see cref="GraftOptions"/>.</param>
    /// <param name="commands">The serializer for commands, which must be the same on every node.</param>
    /// <param name="results">The serializer for results, which must be the same on every node.</param>
    /// <inheritdoc cref="AddGraft{TMachine, TCommand, TResult}(IServiceCollection, IConfiguration)"
    /// path="/*[not(self::param)]"/>
    public static IServiceCollection AddGraft<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMachine,
        TCommand,
        TResult
    >(
        this IServiceCollection services,
        IConfiguration section,
        IGraftSerializer<TCommand> commands,
        IGraftSerializer<TResult> results
    )
        where TMachine : class, IStateMachine<TCommand, TResult>
    {
        ArgumentNullException.ThrowIfNull(commands);
        ArgumentNullException.ThrowIfNull(results);
        var codec = new SerializerCodec<TCommand, TResult>(commands, results);
        var hosted = new HostedNode();
        AddNode(services, section, hosted, (provider, group) =>
            new TypedStateMachine<TCommand, TResult>(CreateMachine<TMachine>(provider, group), codec, warn: reason =>
                MachineEvents.Partial(provider.GetRequiredService<ILogger<GraftNode>>(), group, reason)
            )
            {
                OwnsMachine = group != GraftNode.DefaultGroup,
            }
        );
        return AddTypedNode(services, new RaftNode<TMachine, TCommand, TResult>(codec, hosted));
    }

    /// <summary>
    /// Adds a node without an application state machine, for features that need none: <c>AddLeaderService</c>,
    /// <c>AddGraftLocks</c> and similar, or groups added with <see cref="AddGraftGroup"/>.
    /// </summary>
    /// <remarks>
    /// The application can later add a state machine with another <c>AddGraft</c> overload and keep the data directory.
    /// In that case, update all nodes before sending the first command.
    /// </remarks>
    /// <param name="services">The host's service collection.</param>
    /// <param name="section">The configuration section with the <see cref="GraftOptions"/>.</param>
    /// <returns>The same service collection, for chaining.</returns>
    /// <inheritdoc cref="AddGraft{TMachine, TCommand, TResult}(IServiceCollection, IConfiguration)" path="/exception"/>
    public static IServiceCollection AddGraft(this IServiceCollection services, IConfiguration section) =>
        AddNode(services, section, new HostedNode(), static (_, _) => new NoStateMachine());

    /// <summary>
    /// Adds a group with a separate state machine to the node registered by <c>AddGraft</c>. The two methods may be
    /// called in either order.
    /// </summary>
    /// <remarks>
    /// Each node requests the group at startup, and the first request creates the group. Nodes whose application
    /// doesn't call this method for the group count as unavailable members, so the group works once a majority of nodes
    /// has added it. Access the group through <see cref="HostedNode"/> and <see cref="GraftNode.Group(GroupId)"/>.
    /// </remarks>
    /// <param name="services">The host's service collection.</param>
    /// <param name="id">
    /// The group's ID. Must be the same on all nodes, and must not be <see cref="GraftNode.DefaultGroup"/>.
    /// </param>
    /// <param name="machine">A factory for the group's state machine.</param>
    /// <returns>The same service collection, for chaining.</returns>
    /// <exception cref="ArgumentException">
    /// The ID is that of the default group, whose state machine is set by <c>AddGraft</c>.
    /// </exception>
    /// <exception cref="InvalidOperationException">The group has already been added.</exception>
    public static IServiceCollection AddGraftGroup(
        this IServiceCollection services,
        GroupId id,
        Func<IServiceProvider, IStateMachine> machine
    )
    {
        ArgumentNullException.ThrowIfNull(machine);
        return services.Declare(id, _ => new HostedGroup(id, machine));
    }

    internal static IServiceCollection Declare(
        this IServiceCollection services,
        GroupId id,
        Func<GroupId, HostedGroup> describe
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        if (id == GraftNode.DefaultGroup)
        {
            throw new ArgumentException(
                $"{id} is the default group. Use AddGraft to register its state machine.",
                nameof(id)
            );
        }

        bool isRegistered = services.Any(service =>
            service.ServiceType == typeof(HostedGroup) && ((HostedGroup)service.ImplementationInstance!).Id == id
        );
        return isRegistered
            ? throw new InvalidOperationException(
                $"AddGraftGroup was already called for {id}. Each group must have a unique ID."
            )
            : services.AddSingleton(describe(id));
    }

    private static TMachine CreateMachine<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMachine
    >(IServiceProvider provider, GroupId group)
        where TMachine : class =>
        group == GraftNode.DefaultGroup
            ? provider.GetRequiredService<TMachine>()
            : ActivatorUtilities.CreateInstance<TMachine>(provider);

    private static IServiceCollection AddTypedNode<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMachine,
        TCommand,
        TResult
    >(IServiceCollection services, RaftNode<TMachine, TCommand, TResult> node)
        where TMachine : class, IStateMachine<TCommand, TResult> =>
        services.AddSingleton<TMachine>().AddSingleton<IRaftNode<TMachine, TCommand, TResult>>(node).AddSingleton(node);

    private static IServiceCollection AddNode(
        IServiceCollection services,
        IConfiguration section,
        HostedNode hosted,
        Func<IServiceProvider, GroupId, IStateMachine> machine
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(section);
        if (services.Any(static service => service.ServiceType == typeof(HostedNode)))
        {
            throw new InvalidOperationException(
                "AddGraft was already called, and a host can have only one node. Locks and other coordination "
                    + "primitives use that node, so remove this call. To add another state machine, call "
                    + "AddGraftGroup. To start another node, call GraftNode.StartAsync."
            );
        }

        services.AddOptions<GraftOptions>().Configure(options => GraftSection.Bind(section, options));
        services.AddSingleton<IOptionsChangeTokenSource<GraftOptions>>(
            new ConfigurationChangeTokenSource<GraftOptions>(section)
        );
        services.AddSingleton<IValidateOptions<GraftOptions>, GraftOptionsValidator>();
        services.AddSingleton<IValidateOptions<GraftOptions>>(new GraftSectionValidator(section));
        services.AddSingleton(hosted);
        services.TryAddSingleton(static provider => new GraftLiveness(provider.GetServices<HostedNode>()));
        services.TryAddSingleton(static provider => new GraftReadiness(provider.GetServices<HostedNode>()));
        services.Configure<HealthCheckServiceOptions>(static checks =>
        {
            checks.Registrations.Add(
                new HealthCheckRegistration(
                    "graft-live",
                    static provider => provider.GetRequiredService<GraftLiveness>(),
                    failureStatus: null,
                    ["graft", "live"]
                )
            );
            checks.Registrations.Add(
                new HealthCheckRegistration(
                    "graft-ready",
                    static provider => provider.GetRequiredService<GraftReadiness>(),
                    failureStatus: null,
                    ["graft", "ready"]
                )
            );
        });
        return services.AddHostedService(provider => new GraftService(
            provider.GetRequiredService<IOptions<GraftOptions>>(),
            new HostedMachines(provider, machine, provider.GetServices<HostedGroup>()),
            hosted,
            provider.GetRequiredService<IHostApplicationLifetime>(),
            provider.GetRequiredService<ILogger<GraftNode>>()
        ));
    }
}
