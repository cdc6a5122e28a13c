using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>Serializes the state of a typed state machine with the rules for commands. Thread-safe.</summary>
internal sealed class SnapshotCodec<T>
{
    private static readonly ConditionalWeakTable<JsonTypeInfo<T>, SnapshotCodec<T>> Known = [];

    private readonly LosslessJson<T> _json;
    private readonly JsonTypeInfo<T> _reading;
    private readonly CommandContract _contract;
    private readonly UnsetMarker _unset;

    // Whether the serializer alone would accept too much, or reject removed properties.
    private readonly bool _needsContract;

    private SnapshotCodec(JsonTypeInfo<T> declared)
    {
        JsonTypeInfo<T> strict = StrictJson.Of(declared, refusesUnknown: true, RequiredMembers.WithoutDefault);
        var shapes = new ShapeBuilder(strict);
        IgnoreRemovedInPascalCase(shapes);
        _needsContract = shapes.HasRemovals || shapes.IsLenient;
        (_contract, _unset) = (new CommandContract(shapes.Root), new UnsetMarker(shapes));
        _json = new LosslessJson<T>(declared, strict);

        // Metadata that was built manually can't be modified.
        _reading =
            strict != declared && strict.Options is { TypeInfoResolver: { } resolver } options
                ? new JsonSerializerOptions(options)
                {
                    TypeInfoResolver = resolver.WithAddedModifier(RejectUnreadValues),
                }.GetTypeInfo<T>()
                : strict;
    }

    internal static SnapshotCodec<T> For(JsonTypeInfo<T> type) => Known.GetValue(type, static each => new(each));

    /// <exception cref="JsonException">The state would not survive a round trip.</exception>
    internal byte[] Write(T state)
    {
        if (state is null)
        {
            return [.. "null"u8];
        }

        byte[] json = _json.Write(state, "was not saved, because it would not survive a JSON round trip");
        return _needsContract && _contract.FindUnreadable(json) is { } reason
            ? throw new JsonException($"The state was not saved, because the application {reason}.")
            : _unset.Mark(json, []);
    }

    /// <exception cref="JsonException">The type can't read all of the snapshot.</exception>
    internal T Read(ReadOnlySpan<byte> json)
    {
        try
        {
            string? unreadable = null;
            bool strips = _needsContract || json.IndexOf(CommandContract.UnsetMark) >= 0;
            T state = JsonSerializer.Deserialize(strips ? _contract.Strip(json, out unreadable) : json, _reading)!;
            return _needsContract && unreadable is not null
                ? throw new JsonException($"The application {unreadable}.")
                : state;
        }
        catch (Exception exception) when (exception is JsonException or NotSupportedException)
        {
            throw new JsonException(
                $"The snapshot cannot be fully deserialized as {typeof(T).Name}. {exception.Message} If a newer "
                    + "release saved the snapshot, upgrade the application on this node. Otherwise keep a renamed "
                    + "property's old name with [JsonPropertyName], declare a removed property with [GraftRemoved], "
                    + "or give a new property a default.",
                exception
            );
        }
    }

    // A type that commands contain too declares a removal with the name in commands, which is in camel case.
    private static void IgnoreRemovedInPascalCase(ShapeBuilder shapes)
    {
        foreach (JsonShape shape in shapes.Objects.Keys)
        {
            foreach (string removed in shape.Removed.Where(static name => name.Length > 0))
            {
                string name = $"{char.ToUpperInvariant(removed[0])}{removed[1..]}";
                if (shape.FindProperty(name) < 0)
                {
                    shape.Properties.Add(new ShapeMember(name) { IsIgnored = true });
                }
            }
        }
    }

    // System.Text.Json skips the value of a property that has no public setter, or has lost it in this release.
    private static void RejectUnreadValues(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in type.Properties)
        {
            if (
                property is { Get: { } get, AttributeProvider: PropertyInfo member }
                && !StrictJson.IsRead(property, type)
                && JsonContract.IsStored(member)
            )
            {
                property.Set = (owner, saved) =>
                {
                    JsonTypeInfo value = StrictJson.OfValue(property);
                    byte[] kept = JsonSerializer.SerializeToUtf8Bytes(get(owner), value);
                    if (!kept.AsSpan().SequenceEqual(JsonSerializer.SerializeToUtf8Bytes(saved, value)))
                    {
                        throw new JsonException(
                            $"{type.Type.Name}.{member.Name} has no public setter, so its value would be lost. Add a "
                                + "public setter (\"init\" is enough), or add [JsonIgnore] if the value is not needed."
                        );
                    }
                };
            }
        }
    }
}
