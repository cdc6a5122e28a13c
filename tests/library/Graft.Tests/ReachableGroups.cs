using System.Reflection;
using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Finds leaked per-group entries. Unlike the size of the heap, this doesn't depend on other tests.</summary>
internal static class ReachableGroups
{
    private const BindingFlags Fields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>Returns each group ID that is reachable from an object, with the fields that lead to it.</summary>
    internal static Dictionary<GroupId, string> From(object root)
    {
        Dictionary<GroupId, string> found = [];
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        var pending = new Queue<(object? Value, string Path)>([(root, "")]);
        while (pending.TryDequeue(out (object? Value, string Path) next))
        {
            if (next.Value is GroupId id)
            {
                found.TryAdd(id, next.Path);
            }
            else if (next.Value is { } value && IsFollowed(value) && (value is ValueType || seen.Add(value)))
            {
                foreach ((object? child, string name) in ChildrenOf(value))
                {
                    pending.Enqueue((child, next.Path.Length < 200 ? next.Path + name : next.Path));
                }
            }
        }

        return found;
    }

    // Contexts, threads and metrics listeners lead to the objects of other tests.
    private static bool IsFollowed(object value) =>
        value is not (ExecutionContext or Thread or MemberInfo or Pointer or Enum or string)
        && value.GetType() is { IsPrimitive: false } type
        && type.GetElementType() is not { IsPrimitive: true }
        && type.Namespace?.Split('.') is not (["Xunit", ..] or ["System", "Diagnostics" or "Buffers", ..]);

    private static IEnumerable<(object?, string)> ChildrenOf(object value)
    {
        foreach (object? item in value as Array ?? Array.Empty<object>())
        {
            yield return (item, "");
        }

        for (Type? type = value.GetType(); type is not null; type = type.BaseType)
        {
            foreach (FieldInfo field in type.GetFields(Fields))
            {
                yield return (field.GetValue(value), $".{field.Name}");
            }
        }
    }
}
