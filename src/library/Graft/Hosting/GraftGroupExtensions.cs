using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Graft.Consensus;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace Graft;

/// <summary>Adds typed groups, and groups that are created at run time, to the node of <c>AddGraft</c>.</summary>
/// <remarks>
/// Each group gets its own state machine. Use typed groups through
/// <see cref="RaftGroups{TMachine, TCommand, TResult}"/>. The <c>includes</c> function selects IDs, and must give the
/// same results on every node. <c>AddGraftGroup</c> takes precedence, followed by the first function that matches.
/// </remarks>
public static class GraftGroupExtensions
{
    private const string UsesReflection =
        "JSON serialization uses reflection. With trimming or Native AOT, pass the JsonTypeInfo of both types.";

    /// <summary>Adds a group that the cluster creates at startup, with JSON by reflection.</summary>
    [RequiresUnreferencedCode(UsesReflection)]
    [RequiresDynamicCode(UsesReflection)]
    public static IServiceCollection AddGraftGroup<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMachine,
        TCommand,
        TResult
    >(this IServiceCollection services, GroupId id)
        where TMachine : class, IStateMachine<TCommand, TResult> =>
        services.AddGraftGroup<TMachine, TCommand, TResult>(id, Reflect<TCommand>(), Reflect<TResult>());

    /// <summary>Adds a group that the cluster creates at startup, with source-generated JSON.</summary>
    public static IServiceCollection AddGraftGroup<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMachine,
        TCommand,
        TResult
    >(this IServiceCollection services, GroupId id, JsonTypeInfo<TCommand> commands, JsonTypeInfo<TResult> results)
        where TMachine : class, IStateMachine<TCommand, TResult> =>
        services.Declare(id, Typed<TMachine, TCommand, TResult>.Add(services, commands, results));

    /// <summary>Adds a group that the cluster creates at startup, with your own serializers.</summary>
    public static IServiceCollection AddGraftGroup<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMachine,
        TCommand,
        TResult
    >(
        this IServiceCollection services,
        GroupId id,
        IGraftSerializer<TCommand> commands,
        IGraftSerializer<TResult> results
    )
        where TMachine : class, IStateMachine<TCommand, TResult> =>
        services.Declare(id, Typed<TMachine, TCommand, TResult>.Add(services, commands, results));

    /// <summary>Adds groups that are created at run time, with JSON by reflection.</summary>
    [RequiresUnreferencedCode(UsesReflection)]
    [RequiresDynamicCode(UsesReflection)]
    public static IServiceCollection AddGraftGroups<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMachine,
        TCommand,
        TResult
    >(this IServiceCollection services, Func<GroupId, bool> includes)
        where TMachine : class, IStateMachine<TCommand, TResult> =>
        services.AddGraftGroups<TMachine, TCommand, TResult>(includes, Reflect<TCommand>(), Reflect<TResult>());

    /// <summary>Adds groups that are created at run time, with source-generated JSON.</summary>
    public static IServiceCollection AddGraftGroups<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMachine,
        TCommand,
        TResult
    >(
        this IServiceCollection services,
        Func<GroupId, bool> includes,
        JsonTypeInfo<TCommand> commands,
        JsonTypeInfo<TResult> results
    )
        where TMachine : class, IStateMachine<TCommand, TResult> =>
        services.AddSet(includes, Typed<TMachine, TCommand, TResult>.Add(services, commands, results));

    /// <summary>Adds groups that are created at run time, with your own serializers.</summary>
    public static IServiceCollection AddGraftGroups<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMachine,
        TCommand,
        TResult
    >(
        this IServiceCollection services,
        Func<GroupId, bool> includes,
        IGraftSerializer<TCommand> commands,
        IGraftSerializer<TResult> results
    )
        where TMachine : class, IStateMachine<TCommand, TResult> =>
        services.AddSet(includes, Typed<TMachine, TCommand, TResult>.Add(services, commands, results));

    /// <summary>Adds byte-oriented groups that <see cref="GraftNode.CreateGroupAsync"/> creates at run time.</summary>
    public static IServiceCollection AddGraftGroups(
        this IServiceCollection services,
        Func<GroupId, bool> includes,
        Func<IServiceProvider, GroupId, IStateMachine> machine
    )
    {
        ArgumentNullException.ThrowIfNull(machine);
        return services.AddSet(includes, id => new HostedGroup(id, provider => machine(provider, id)));
    }

    private static IServiceCollection AddSet(
        this IServiceCollection services,
        Func<GroupId, bool> includes,
        Func<GroupId, HostedGroup> describe
    )
    {
        ArgumentNullException.ThrowIfNull(includes);
        return services.AddSingleton(new HostedGroupSet(includes, describe));
    }

    [RequiresUnreferencedCode(UsesReflection)]
    [RequiresDynamicCode(UsesReflection)]
    private static JsonTypeInfo<T> Reflect<T>() => JsonSerializerOptions.Web.GetTypeInfo<T>();

    // Each method registers RaftGroups, and returns the function that describes one group.
    private static class Typed<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMachine,
        TCommand,
        TResult
    >
        where TMachine : class, IStateMachine<TCommand, TResult>
    {
        internal static Func<GroupId, HostedGroup> Add(
            IServiceCollection services,
            JsonTypeInfo<TCommand> commands,
            JsonTypeInfo<TResult> results
        )
        {
            ArgumentNullException.ThrowIfNull(commands);
            ArgumentNullException.ThrowIfNull(results);
            var codec = new JsonCodec<TCommand, TResult>(commands, results);
            return Add(services, codec, (machine, warn) => new(machine, commands, results, warn));
        }

        internal static Func<GroupId, HostedGroup> Add(
            IServiceCollection services,
            IGraftSerializer<TCommand> commands,
            IGraftSerializer<TResult> results
        )
        {
            ArgumentNullException.ThrowIfNull(commands);
            ArgumentNullException.ThrowIfNull(results);
            var codec = new SerializerCodec<TCommand, TResult>(commands, results);
            return Add(services, codec, (machine, warn) => new(machine, codec, warn));
        }

        private static Func<GroupId, HostedGroup> Add(
            IServiceCollection services,
            ITypedCodec<TCommand, TResult> codec,
            Func<TMachine, Action<string>, TypedStateMachine<TCommand, TResult>> wrap
        )
        {
            services.TryAddSingleton(static provider => new RaftGroups<TMachine, TCommand, TResult>(provider));
            return id => new HostedGroup(id, provider => NewMachine(provider, id))
            {
                NewNode = (hosted, group) => new RaftNode<TMachine, TCommand, TResult>(codec, hosted, group),
            };

            TypedStateMachine<TCommand, TResult> NewMachine(IServiceProvider provider, GroupId id)
            {
                TypedStateMachine<TCommand, TResult> adapter = wrap(
                    ActivatorUtilities.CreateInstance<TMachine>(provider),
                    reason => MachineEvents.Partial(provider.GetRequiredService<ILogger<GraftNode>>(), id, reason)
                );
                adapter.OwnsMachine = true;
                return adapter;
            }
        }
    }
}
