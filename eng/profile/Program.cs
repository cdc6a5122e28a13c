using Graft.Profile;

// Makes profiles for the compiler that works ahead of time, from the recording of a node: record.sh makes that.
// A profile is an assembly whose instructions are the data, as .NET's tool dotnet-pgo writes it. No package has that
// tool. MibcEmitter.cs and PgoFormat.cs of dotnet/runtime say what the instructions mean.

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
