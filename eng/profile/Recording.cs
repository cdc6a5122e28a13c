using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using Microsoft.Diagnostics.Tracing;
using Microsoft.Diagnostics.Tracing.Parsers.Clr;

namespace Graft.Profile;

/// <summary>A type as reported by the runtime. Type and module IDs are specific to one recording.</summary>
internal sealed record LoadedType(ulong Module, int Token, byte Element, bool IsArray, ulong[] Arguments);

internal sealed record LoadedMethod(ulong Type, int Token, ulong[] Arguments);

/// <summary>A reference and the assemblies that it requires, starting with the defining assembly.</summary>
internal sealed record Found<T>(T Value, string[] Assemblies);

/// <summary>The runtime events that were recorded while a node was running.</summary>
internal sealed class Recording
{
    private readonly Dictionary<ulong, string> _paths = [];
    private readonly Dictionary<ulong, MetadataReader?> _modules = [];

    internal Dictionary<ulong, LoadedType> Types { get; } = [];

    internal Dictionary<ulong, LoadedMethod> Methods { get; } = [];

    internal List<ulong> Called { get; } = [];

    /// <summary>Each method's branch counts and observed types, in the runtime's own encoding.</summary>
    internal Dictionary<ulong, MemoryStream> Counts { get; } = [];

    internal static Recording Read(string path)
    {
        var recording = new Recording();
        using var source = new EventPipeEventSource(path);
        source.Clr.LoaderModuleLoad += module => recording._paths[(ulong)module.ModuleID] = module.ModuleILPath;
        source.Clr.TypeBulkType += types =>
        {
            for (int each = 0; each < types.Count; each++)
            {
                GCBulkTypeValues type = types.Values(each);
                var arguments = new ulong[type.TypeParameterCount];
                for (int i = 0; i < arguments.Length; i++)
                {
                    arguments[i] = type.TypeParameterID(i);
                }

                bool isArray = (type.Flags & TypeFlags.Array) != 0;
                recording.Types[type.TypeID] = new(
                    type.ModuleID,
                    type.TypeNameID,
                    type.CorElementType,
                    isArray,
                    arguments
                );
            }
        };
        source.Clr.MethodMethodDetails += method =>
        {
            var arguments = new ulong[method.TypeParameterCount];
            for (int i = 0; i < arguments.Length; i++)
            {
                arguments[i] = (ulong)method.TypeParameters(i);
            }

            recording.Methods[(ulong)method.MethodID] = new((ulong)method.TypeID, method.MethodToken, arguments);
        };
        source.Clr.MethodLoadVerbose += method => recording.Called.Add((ulong)method.MethodID);
        source.Clr.JitInstrumentationDataVerboseInstrumentationData += data =>
        {
            if (!recording.Counts.TryGetValue((ulong)data.MethodID, out MemoryStream? bytes))
            {
                recording.Counts.Add((ulong)data.MethodID, bytes = new());
            }

            bytes.Write(data.Data);
        };
        source.Process();
        return recording;
    }

    /// <summary>Returns a module's metadata, or null if the module has no file.</summary>
    internal MetadataReader? Module(ulong id)
    {
        if (!_modules.TryGetValue(id, out MetadataReader? module))
        {
            module =
                _paths.TryGetValue(id, out string? path) && File.Exists(path)
                    ? new PEReader(new MemoryStream(File.ReadAllBytes(path))).GetMetadataReader()
                    : null;
            _modules.Add(id, module);
        }

        return module;
    }
}
