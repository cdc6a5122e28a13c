using System.Reflection;
using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Identifies the code that a process runs, by checksums of each assembly's name and build.</summary>
/// <remarks>
/// Processes load assemblies on demand, so only the names that both have loaded are compared. The framework's
/// assemblies are omitted, because they differ between platforms and patch releases.
/// </remarks>
internal sealed class LoadedAssemblies(SortedDictionary<uint, uint> builds)
{
    private static readonly string[] FrameworkPrefixes = ["System.", "Microsoft.", "mscorlib.", "netstandard."];

    internal int EncodedBytes => builds.Count * 2 * sizeof(uint);

    internal static LoadedAssemblies OfThisProcess()
    {
        SortedDictionary<uint, uint> builds = [];
        foreach (Assembly assembly in AppDomain.CurrentDomain.GetAssemblies())
        {
            string name = $"{assembly.GetName().Name}.";
            if (
                !assembly.IsDynamic
                && !Array.Exists(FrameworkPrefixes, prefix => name.StartsWith(prefix, StringComparison.Ordinal))
            )
            {
                // Several load contexts can each contain an assembly with this name.
                uint key = Crc32C.Of(Encoding.UTF8.GetBytes(name));
                uint build = Crc32C.Of(assembly.ManifestModule.ModuleVersionId.ToByteArray());
                builds[key] = unchecked(builds.GetValueOrDefault(key) + build);
            }
        }

        return new LoadedAssemblies(builds);
    }

    /// <summary>Parses the output of <see cref="Write"/>, which must extend to the end of the input.</summary>
    internal static LoadedAssemblies Read(ref WireReader reader)
    {
        SortedDictionary<uint, uint> builds = [];
        while (reader.Remaining > 0 && !reader.HasFailed)
        {
            uint name = reader.ReadUInt32();
            builds[name] = reader.ReadUInt32();
        }

        return new LoadedAssemblies(builds);
    }

    /// <summary>Whether every assembly that both processes have loaded is the same build.</summary>
    internal bool Matches(LoadedAssemblies other) => builds.All(own => other.IsCompatible(own.Key, own.Value));

    internal void Write(ref WireWriter writer)
    {
        foreach ((uint name, uint build) in builds)
        {
            writer.Write(name);
            writer.Write(build);
        }
    }

    private bool IsCompatible(uint name, uint build) => builds.GetValueOrDefault(name, build) == build;
}
