using Graft.Profile;

// Creates profiles for the ahead-of-time compiler from a trace of a running node, which record.sh records. A profile is
// an assembly whose IL instructions encode the data, in the format of .NET's dotnet-pgo tool, which is not available as
// a package. MibcEmitter.cs and PgoFormat.cs in dotnet/runtime define the format.

if (args.Length != 3)
{
    Console.Error.WriteLine("Usage: profile RECORDING METHODS.mibc GENERICS.mibc");
    return 2;
}

Recording recording = Recording.Read(args[0]);
foreach ((string path, bool isGeneric) in new[] { (args[1], false), (args[2], true) })
{
    var profile = new Profile(recording);
    int methods = recording.Called.Distinct().Count(method => profile.TryAdd(method, isGeneric));
    profile.Write(path);
    Console.WriteLine($"{path}: {methods} methods");
}

return 0;
