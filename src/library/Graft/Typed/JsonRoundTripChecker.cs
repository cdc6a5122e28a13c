using System.Collections;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>Detects data that a value loses in a round trip through JSON.</summary>
/// <remarks>
/// Comparing the JSON before and after proves nothing, because data that was never written is missing from both. So the
/// value itself is inspected using the System.Text.Json contracts: each part must keep the same runtime type, and each
/// member that isn't deserialized must still have the same value. Most members cannot lose data, and cost nothing to
/// check.
/// </remarks>
internal sealed class JsonRoundTripChecker(JsonTypeInfo declared)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<Type, JsonContract> _contracts = [];
    private volatile JsonContract? _root;
    private volatile (Type Type, JsonContract Contract)[] _derived = [];

    /// <summary>Describes the loss and the fix, or returns null if nothing is lost.</summary>
    /// <param name="sent">The original value.</param>
    /// <param name="read">The deserialized value, or null if there is none.</param>
    internal string? Find(object sent, object? read)
    {
        JsonContract root = _root ?? Learn();
        return root.MayLose ? Find(sent, read, root, "") : null;
    }

    private JsonContract Learn()
    {
        lock (_gate)
        {
            return _root ??= JsonContract.Of(declared, _contracts);
        }
    }

    private string? Find(object sent, object? read, JsonContract contract, string path)
    {
        if (contract.Defect is { } defect)
        {
            return $"{(path.Length == 0 ? "The value" : path)} {defect}. Use a list or an array instead.";
        }

        if (!contract.IsObject)
        {
            return contract.Element is { } element ? FindWithin(sent, read, element, path) : null;
        }

        Type actual = sent.GetType();
        if (!contract.Keeps(actual))
        {
            string written = contract.Info.Type.Name;
            return $"{(path.Length == 0 ? "The value" : path)} has type {actual.Name} but would be deserialized as "
                + $"{written}, losing the members that only {actual.Name} has. "
                + $"Add [JsonDerivedType(typeof({actual.Name}), \"{actual.Name}\")] to {written}.";
        }

        // Use the runtime type's contract if it is a registered derived type.
        JsonContract own = actual == contract.Info.Type || actual.IsValueType ? contract : ContractOf(actual);
        object? back = read?.GetType() == actual ? read : null;
        foreach (JsonMember member in own.Members)
        {
            object? value = member.Get(sent);
            if (member.IsWritten is { } isWritten && !isWritten(sent, value))
            {
                continue;
            }

            if (value is null && member.IsNeeded)
            {
                return $"{NameOf(member)} is null, but is declared as non-nullable {member.Type.Name}. "
                    + $"Assign a value, or declare the member as {member.Type.Name}? if null is valid.";
            }

            if (member.IsUnread && back is not null && !IsSame(value, member.Get(back), member.Type))
            {
                return member.IsField
                    ? $"{NameOf(member)} is a field, and fields are not serialized. Make it a property or add "
                        + "[JsonInclude], or add [JsonIgnore] if the value is not needed."
                    : $"{NameOf(member)} has no public setter, so its value is lost on deserialization. Add a public "
                        + "setter (\"init\" is enough), or add [JsonIgnore] if the value is not needed.";
            }

            if (
                value is not null
                && member.Child is { } child
                && Find(value, back is null ? null : member.Get(back), child, NameOf(member)) is { } lost
            )
            {
                return lost;
            }
        }

        return null;

        string NameOf(JsonMember member) => $"{(path.Length == 0 ? actual.Name : path)}.{member.Name}";
    }

    private string? FindWithin(object sent, object? read, JsonContract element, string path)
    {
        // Skip lazy sequences, which may not support a second enumeration.
        IEnumerable? values = sent switch
        {
            IDictionary dictionary => dictionary.Values,
            ICollection or IReadOnlyCollection<object> => (IEnumerable)sent,
            _ => null,
        };
        IList? back = (sent, read) switch
        {
            (IList, IList list) => list,
            (IDictionary keyed, IDictionary found) => keyed
                .Keys.Cast<object>()
                .Select(key => found.Contains(key) ? found[key] : null)
                .ToArray(),
            _ => null,
        };
        int position = 0;
        foreach (object? value in values ?? Array.Empty<object>())
        {
            if (
                value is not null
                && Find(
                    value,
                    position < back?.Count ? back[position] : null,
                    element,
                    $"{(path.Length == 0 ? "Value" : path)}[{position}]"
                )
                    is { } lost
            )
            {
                return lost;
            }

            position++;
        }

        return null;
    }

    private JsonContract ContractOf(Type derived)
    {
        foreach ((Type type, JsonContract contract) in _derived)
        {
            if (type == derived)
            {
                return contract;
            }
        }

        lock (_gate)
        {
            var contract = JsonContract.Of(declared.Options.GetTypeInfo(derived), _contracts);
            _derived = [.. _derived, (derived, contract)];
            return contract;
        }
    }

    // Two lists with the same contents aren't equal, but their JSON is.
    private bool IsSame(object? sent, object? read, Type type)
    {
        if (Equals(sent, read))
        {
            return true;
        }

        if (sent is null || read is null)
        {
            return false;
        }

        try
        {
            JsonTypeInfo info = declared.Options.GetTypeInfo(type);
            return JsonSerializer
                .SerializeToUtf8Bytes(sent, info)
                .AsSpan()
                .SequenceEqual(JsonSerializer.SerializeToUtf8Bytes(read, info));
        }
        catch (Exception exception)
            when (exception is NotSupportedException or InvalidOperationException or JsonException)
        {
            // The values can't be compared, so assume that they are the same.
            return true;
        }
    }
}
