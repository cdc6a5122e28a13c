using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Graft.Cli;

/// <summary>Loads all of this program's assemblies when a node starts.</summary>
/// <remarks>
/// .NET loads an assembly on first use and opens the file by path, even in a single-file application
/// (<c>BundleFileLocation::Path</c> in dotnet/runtime, src/coreclr/vm/bundle.cpp). If the executable is replaced by
/// another release while a node is running, a later load would find the wrong file or none. Assemblies that are already
/// loaded stay mapped even if the file changes.
/// </remarks>
internal static class AssemblyPreloader
{
    // The framework loads these by name: the first to format exceptions, the others for code compiled against them. The
    // published program has no other unreferenced assemblies.
    private static readonly string[] Unreferenced =
    [
        "System.Diagnostics.StackTrace",
        "System.Runtime",
        "System",
        "System.ComponentModel",
        "Microsoft.Extensions.Http",
    ];

    /// <summary>Loads all assemblies that aren't loaded yet.</summary>
    /// <returns>The names of all assemblies for which a load was attempted.</returns>
    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2026",
        Justification = "Assemblies removed by trimming are not needed."
    )]
    internal static IReadOnlyCollection<string> Load()
    {
        var found = new HashSet<string>(StringComparer.Ordinal);
        var open = new Stack<AssemblyName>([
            typeof(AssemblyPreloader).Assembly.GetName(),
            .. Unreferenced.Select(static name => new AssemblyName(name)),
        ]);
        while (open.TryPop(out AssemblyName? name))
        {
            if (found.Add(name.Name!) && TryLoad(name) is { } assembly)
            {
                Array.ForEach(assembly.GetReferencedAssemblies(), open.Push);
            }
        }

        return found;
    }

    private static Assembly? TryLoad(AssemblyName name)
    {
        try
        {
            return Assembly.Load(name);
        }
        catch (Exception missing) when (missing is IOException or BadImageFormatException)
        {
            // Either no remaining code uses this assembly, or that code would fail the same way without preloading.
            return null;
        }
    }
}
