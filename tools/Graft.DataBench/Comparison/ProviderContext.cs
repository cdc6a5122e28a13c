using System.Data.Common;
using System.Reflection;
using System.Runtime.Loader;

namespace Graft.DataBench.Comparison;

/// <summary>Loads the ADO.NET provider of another build in addition to this build's.</summary>
/// <param name="path">The full path of that build's Graft.Data.Core.dll.</param>
internal sealed class ProviderContext(string path) : AssemblyLoadContext
{
    internal DbConnection Connect(string settings)
    {
        Type type = LoadFromAssemblyPath(path).GetType("Graft.Data.GraftConnection", throwOnError: true)!;
        return (DbConnection)Activator.CreateInstance(type, settings)!;
    }

    protected override Assembly? Load(AssemblyName assemblyName) =>
        assemblyName.Name?.StartsWith("Graft", StringComparison.Ordinal) == true
            ? LoadFromAssemblyPath(Path.Join(Path.GetDirectoryName(path), $"{assemblyName.Name}.dll"))
            : null;
}
