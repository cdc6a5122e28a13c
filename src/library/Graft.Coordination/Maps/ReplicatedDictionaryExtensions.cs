using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;

namespace Graft.Coordination;

/// <summary>Extension methods for adding and opening replicated dictionaries.</summary>
public static class ReplicatedDictionaryExtensions
{
    private const string Reflection =
        "Serializes values with reflection. In a trimmed or Native AOT application, use the overload that takes "
        + "a JsonTypeInfo.";

    /// <summary>
    /// Adds an <see cref="IReplicatedDictionary{TKey, TValue}"/> that all nodes share. Values are serialized using
    /// reflection.
    /// </summary>
    /// <remarks>
    /// If an application has several dictionaries with the same type arguments, inject each by name:
    /// <c>[FromKeyedServices("carts")]</c>.
    /// </remarks>
    /// <param name="services">The service collection.</param>
    /// <param name="name">
    /// The dictionary's name, which must be the same on every node. At most 128 bytes, and must not start with
    /// <c>$</c>.
    /// </param>
    /// <param name="configure">Configures the size limits.</param>
    /// <typeparam name="TKey">
    /// The key type: a string, a number, a <see cref="Guid"/>, or any other parsable type.
    /// </typeparam>
    /// <typeparam name="TValue">The value type, which must be serializable as JSON.</typeparam>
    /// <returns>The service collection, for chaining.</returns>
    /// <exception cref="ArgumentException">The name or an option is out of range.</exception>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static IServiceCollection AddReplicatedDictionary<TKey, TValue>(
        this IServiceCollection services,
        string name,
        Action<ReplicatedDictionaryOptions>? configure = null
    )
        where TKey : IParsable<TKey> =>
        services.AddReplicatedDictionary<TKey, TValue>(name, ByReflection<TValue>(), configure);

    /// <summary>Adds a replicated dictionary whose values are serialized with source-generated JSON metadata.</summary>
    /// <param name="services">The service collection.</param>
    /// <param name="name">The dictionary's name.</param>
    /// <param name="type">The JSON metadata of the value type.</param>
    /// <param name="configure">Configures the size limits.</param>
    /// <inheritdoc cref="AddReplicatedDictionary{TKey, TValue}(
    /// IServiceCollection, string, Action{ReplicatedDictionaryOptions})" path="/*[not(self::param)]"/>
    public static IServiceCollection AddReplicatedDictionary<TKey, TValue>(
        this IServiceCollection services,
        string name,
        JsonTypeInfo<TValue> type,
        Action<ReplicatedDictionaryOptions>? configure = null
    )
        where TKey : IParsable<TKey>
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(type);
        var options = new ReplicatedDictionaryOptions();
        configure?.Invoke(options);
        options.Check(name);
        services.AddCoordination();
        services.AddKeyedSingleton(name, (provider, _) =>
            provider.GetRequiredService<GraftCoordination>().OpenDictionary<TKey, TValue>(name, type, options)
        );
        return services.AddSingleton(provider =>
            provider.GetRequiredKeyedService<IReplicatedDictionary<TKey, TValue>>(name)
        );
    }

    /// <summary>
    /// Opens a dictionary in an application that has no host, or is not a node. Values are serialized using reflection.
    /// </summary>
    /// <param name="coordination">The connection to the cluster.</param>
    /// <param name="name">The dictionary's name, which must be the same in all applications.</param>
    /// <param name="options">The size limits.</param>
    /// <inheritdoc cref="AddReplicatedDictionary{TKey, TValue}(
    /// IServiceCollection, string, Action{ReplicatedDictionaryOptions})"
    /// path="/*[self::typeparam or self::exception]"/>
    /// <returns>The dictionary. Nothing is sent until the first operation.</returns>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static IReplicatedDictionary<TKey, TValue> OpenDictionary<TKey, TValue>(
        this GraftCoordination coordination,
        string name,
        ReplicatedDictionaryOptions? options = null
    )
        where TKey : IParsable<TKey> =>
        coordination.OpenDictionary<TKey, TValue>(name, ByReflection<TValue>(), options);

    /// <summary>Opens a dictionary whose values are serialized with source-generated JSON metadata.</summary>
    /// <param name="coordination">The connection to the cluster.</param>
    /// <param name="name">The dictionary's name.</param>
    /// <param name="type">The JSON metadata of the value type.</param>
    /// <param name="options">The size limits.</param>
    /// <inheritdoc cref="OpenDictionary{TKey, TValue}(GraftCoordination, string, ReplicatedDictionaryOptions)"
    /// path="/*[not(self::param)]"/>
    public static IReplicatedDictionary<TKey, TValue> OpenDictionary<TKey, TValue>(
        this GraftCoordination coordination,
        string name,
        JsonTypeInfo<TValue> type,
        ReplicatedDictionaryOptions? options = null
    )
        where TKey : IParsable<TKey>
    {
        ArgumentNullException.ThrowIfNull(coordination);
        ArgumentNullException.ThrowIfNull(type);
        MapLimits limits = (options ?? new ReplicatedDictionaryOptions()).Check(name);
        return new ReplicatedDictionary<TKey, TValue>(new MapStore(coordination, name, limits), type);
    }

    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    private static JsonTypeInfo<TValue> ByReflection<TValue>() => JsonSerializerOptions.Web.GetTypeInfo<TValue>();
}
