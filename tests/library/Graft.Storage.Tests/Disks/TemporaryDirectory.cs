namespace Graft.Storage.Tests.Disks;

/// <summary>A directory for one test, deleted on disposal.</summary>
internal sealed class TemporaryDirectory : IDisposable
{
    internal string Path { get; } = Directory.CreateTempSubdirectory("graft-disk-").FullName;

    internal string this[string name] => System.IO.Path.Join(Path, name);

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
