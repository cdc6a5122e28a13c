using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>Provides the JSON contracts of <see cref="IRemoteQueries{TQuery, TAnswer}"/>.</summary>
/// <remarks>
/// Trimmed and Native AOT applications have no reflection-based contracts. They use the contracts of the generated
/// context that contains the state machine's command type.
/// </remarks>
internal static class RemoteQueryJson
{
    private const string Guarded = "Reflection is used only when enabled. Trimming and AOT disable reflection.";

    // An interface cannot have instance fields, so the default interface method looks up the options by instance.
    private static readonly ConditionalWeakTable<IRemoteQueries, JsonSerializerOptions> Generated = [];

    /// <summary>Records the context of a state machine, unless reflection is available.</summary>
    internal static void Register(IRemoteQueries? machine, JsonTypeInfo commands)
    {
        if (
            machine is not null
            && !JsonSerializer.IsReflectionEnabledByDefault
            && commands.Options.TypeInfoResolver is { } resolver
        )
        {
            // Clients use the web defaults, regardless of the options that the context was generated with.
            Generated.AddOrUpdate(
                machine,
                new JsonSerializerOptions(JsonSerializerDefaults.Web) { TypeInfoResolver = resolver }
            );
        }
    }

    /// <summary>Returns the contract of a query type or a result type.</summary>
    /// <exception cref="NotSupportedException">Reflection is disabled and the context lacks the type.</exception>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = Guarded)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = Guarded)]
    internal static JsonTypeInfo<T> GetTypeInfo<T>(IRemoteQueries machine)
    {
        if (JsonSerializer.IsReflectionEnabledByDefault)
        {
            return JsonSerializerOptions.Web.GetTypeInfo<T>();
        }

        return
            Generated.TryGetValue(machine, out JsonSerializerOptions? options)
            && options.TryGetTypeInfo(typeof(T), out JsonTypeInfo? type)
            ? (JsonTypeInfo<T>)type
            : throw new NotSupportedException(
                $"{typeof(T).Name} cannot be serialized, because reflection-based JSON is disabled in "
                    + "this application. "
                    + $"Add [JsonSerializable(typeof({typeof(T).Name}))] to the command type's JsonSerializerContext."
            );
    }
}
